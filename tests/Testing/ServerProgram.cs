namespace Coordination.Testing;

/// <summary>Builds the commands that start Coordination and Apache servers in their own processes.</summary>
public static class ServerProgram
{
    private const int AddressInUse = 5;

    /// <summary>The servlet API jar, which Apache's AdminServer needs in order to start.</summary>
    private const string ServletApi = "/usr/share/java/servlet-api.jar";

    /// <summary>
    /// The server executable and its leading arguments. The default is the server built with the tests. Set
    /// <c>COORDINATION_SERVER_PROGRAM</c> to a published executable to run the same tests against the Native AOT build.
    /// </summary>
    public static IReadOnlyList<string> Command { get; } =
        Environment.GetEnvironmentVariable("COORDINATION_SERVER_PROGRAM") is { Length: > 0 } published
            ? [published]
            : [Host(), Path.Combine(AppContext.BaseDirectory, "Coordination.Server.dll")];

    /// <summary>The command of the latest release's server.</summary>
    public static IReadOnlyList<string> ReleasedCommand => [Host(), ReleasedBuild.Server];

    /// <summary>Returns the command that starts a server with a <c>zoo.cfg</c>. Skips the test if that server is not installed.</summary>
    internal static string[] CommandFor(
        MemberKind kind, string file, IReadOnlyDictionary<string, string> properties, bool standalone, IReadOnlyList<string>? current = null)
    {
        Dictionary<string, string> all = new(StringComparer.Ordinal)
        {
            ["zookeeper.extendedTypesEnabled"] = "true",
            ["zookeeper.preAllocSize"] = "1024",
        };
        if (standalone)
            all["zookeeper.4lw.commands.whitelist"] = "*";
        if (kind == MemberKind.Apache)
            all["zookeeper.admin.enableServer"] = "false";
        foreach ((string name, string value) in properties)
            all[name] = value;
        IEnumerable<string> defines = all.Select(static pair => $"-D{pair.Key}={pair.Value}");

        if (kind == MemberKind.Current)
            return [.. current ?? Command, file, .. defines];
        if (kind == MemberKind.LatestRelease)
            return [.. ReleasedCommand, file, .. defines];

        Peers.Require(Peer.Apache);
        return
        [
            Peers.Java, "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xverify:none", "-XX:-UsePerfData",
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=info", "-Dorg.slf4j.simpleLogger.showDateTime=true",
            "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS", .. defines,
            "-cp", $"{Peers.ZooKeeperClassPath}:{Peers.NettyClassPath}:{ServletApi}",
            standalone ? "org.apache.zookeeper.server.ZooKeeperServerMain" : "org.apache.zookeeper.server.quorum.QuorumPeerMain", file,
        ];
    }

    /// <summary>Whether an exited server process failed because one of its ports was in use.</summary>
    internal static bool FailedToBind(RunningProcess process) =>
        process.ExitCode == AddressInUse || $"{process.Output}{process.Error}".Contains("BindException", StringComparison.Ordinal);

    private static string Host() =>
        Environment.ProcessPath is { } host && Path.GetFileNameWithoutExtension(host) == "dotnet" ? host : "dotnet";
}
