namespace Coordination.Testing;

/// <summary>A standalone Coordination server.</summary>
public sealed class CoordinationProcess : ServerProcess
{
    private CoordinationProcess(ServerProcessOptions? options)
        : base(MemberKind.Current, options)
    {
    }

    /// <summary>Starts a server and waits until it serves.</summary>
    public static Task<CoordinationProcess> StartAsync(ServerProcessOptions? options = null, CancellationToken cancellationToken = default) =>
        StartAsync(new CoordinationProcess(options), cancellationToken);
}
