namespace Coordination.Server.Network.Ensemble;

/// <summary>
/// Simulates network partitions for an ensemble in one process. The transports check it before they connect, and close their connections to
/// a server when it becomes blocked.
/// </summary>
internal sealed class LinkGate
{
    private volatile HashSet<long> _blocked = [];
    private volatile Action? _changed;
    private volatile bool _isPaused;

    /// <summary>Whether a test has paused this member to simulate a suspended process. If so, it must send no heartbeats.</summary>
    public bool IsPaused
    {
        get => _isPaused;
        set => _isPaused = value;
    }

    public bool Blocks(long server) => _blocked.Contains(server);

    /// <summary>Blocks these servers and no others.</summary>
    public void Block(IEnumerable<long> servers)
    {
        _blocked = servers.ToHashSet();
        _changed?.Invoke();
    }

    /// <summary>Sets the callback that <see cref="Block"/> invokes, or removes it.</summary>
    public void OnChange(Action? changed) => _changed = changed;
}
