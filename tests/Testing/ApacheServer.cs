namespace Coordination.Testing;

/// <summary>The options of an <see cref="ApacheServer"/>.</summary>
public sealed record ApacheServerOptions : ServerProcessOptions;

/// <summary>A standalone Apache ZooKeeper server.</summary>
public sealed class ApacheServer : ServerProcess
{
    private ApacheServer(ServerProcessOptions options)
        : base(options)
    {
    }

    /// <summary>Starts a server and waits until it serves. Skips the test if Apache is not installed.</summary>
    public static Task<ApacheServer> StartAsync(ServerProcessOptions? options = null, CancellationToken cancellationToken = default)
    {
        Peers.Require(Peer.Apache);
        return StartAsync(new ApacheServer(options ?? new ServerProcessOptions()), cancellationToken);
    }

    private protected override RunningProcess Launch(string configurationFile, string workingDirectory) => RunningProcess.Start(
        Peers.Java,
        [
            "-Xmx256m",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            "-Xverify:none",
            "-XX:-UsePerfData",
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=info",
            .. PropertyArguments(
                ("zookeeper.extendedTypesEnabled", "true"),
                ("zookeeper.admin.enableServer", "false"),
                ("zookeeper.4lw.commands.whitelist", "*"),
                ("zookeeper.preAllocSize", "1024")),
            "-cp",
            $"{Peers.ZooKeeperClassPath}:{Peers.NettyClassPath}:/usr/share/java/servlet-api.jar",
            "org.apache.zookeeper.server.ZooKeeperServerMain",
            configurationFile,
        ],
        new ProcessOptions { WorkingDirectory = workingDirectory, Environment = Options.Environment });

    private protected override bool FoundItsPortTaken(RunningProcess process) =>
        $"{process.Output}{process.Error}".Contains("BindException", StringComparison.Ordinal);
}
