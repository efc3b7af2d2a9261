using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>The latest connection failure of each server, for exception messages and the log. Thread-safe.</summary>
internal sealed class ConnectFailures
{
    private const int MaxServers = 16;

    private readonly List<(string Server, string Reason)> _last = [];
    private volatile string _advice = "";

    /// <summary>The server in the client's own application, or null.</summary>
    public IHostedServer? HostedServer { get; set; }

    public bool IsEmpty
    {
        get
        {
            lock (_last)
                return _last.Count == 0;
        }
    }

    /// <summary>Sets a sentence that follows the failures until they are cleared.</summary>
    public void Advise(string advice) => _advice = " " + advice;

    public void Add(string server, string reason)
    {
        lock (_last)
        {
            _last.RemoveAll(entry => entry.Server == server);
            if (_last.Count == MaxServers)
                _last.RemoveAt(0);
            _last.Add((server, reason));
        }
    }

    public void Clear()
    {
        lock (_last)
            _last.Clear();
        _advice = "";
    }

    public string Describe() => HostedServer?.StartProblem is { } problem ? $"{DescribeAttempts()} {problem}" : DescribeAttempts();

    private string DescribeAttempts()
    {
        lock (_last)
        {
            return _last.Count == 0
                ? "No connection attempt has completed yet."
                : "Tried " + string.Join("; ", _last.Select(entry => $"{entry.Server}: {entry.Reason.TrimEnd('.')}")) + "." + _advice;
        }
    }
}
