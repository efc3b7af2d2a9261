namespace Coordination.Testing;

/// <summary>A standalone Apache ZooKeeper server.</summary>
public sealed class ApacheServer : ServerProcess
{
    private ApacheServer(ServerProcessOptions? options)
        : base(MemberKind.Apache, options)
    {
    }

    /// <summary>Starts a server and waits until it serves. Skips the test if Apache is not installed.</summary>
    public static Task<ApacheServer> StartAsync(ServerProcessOptions? options = null, CancellationToken cancellationToken = default) =>
        StartAsync(new ApacheServer(options), cancellationToken);
}
