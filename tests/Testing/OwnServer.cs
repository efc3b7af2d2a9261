namespace Coordination.Testing;

/// <summary>A standalone Coordination server.</summary>
public sealed class OwnServer : ServerProcess
{
    private OwnServer(ServerProcessOptions? options)
        : base(MemberKind.Own, options)
    {
    }

    /// <summary>Starts a server and waits until it serves.</summary>
    public static Task<OwnServer> StartAsync(ServerProcessOptions? options = null, CancellationToken cancellationToken = default) =>
        StartAsync(new OwnServer(options), cancellationToken);
}
