using System.Collections.Concurrent;

namespace Coordination.Testing;

/// <summary>An external program that a test needs.</summary>
public enum Peer
{
    /// <summary>Apache ZooKeeper 3.8's server and Java client, with a Java runtime.</summary>
    Apache,

    /// <summary>The jars of Curator 5.4 and of Apache ZooKeeper.</summary>
    Curator,

    /// <summary>Apache's shell, <c>zkCli.sh</c>.</summary>
    ZkCli,

    /// <summary>The kazoo library for Debian's Python.</summary>
    Kazoo,

    /// <summary>The C client's shell, <c>cli_mt</c>.</summary>
    CClient,

    Strace,

    Chromium,

    /// <summary>Network namespaces, which require iproute2 and root.</summary>
    Namespaces,

    /// <summary>Debian's 64-bit Wine, which runs the Windows .NET runtime.</summary>
    Wine,

    /// <summary>MIT's Kerberos KDC and its administration tools.</summary>
    Kerberos,

    Prometheus,

    Redis,

    Nginx,

    Zsh,

    PostgreSql,
}

/// <summary>Locates the external programs. <c>eng/install-peers.sh</c> installs them all.</summary>
public static class Peers
{
    /// <summary>If this environment variable is 1, a test that needs a missing program fails instead of being skipped.</summary>
    public const string RequiredVariable = "COORDINATION_REQUIRE_PEERS";

    /// <summary>The directory with one folder for each installed version of PostgreSQL.</summary>
    public const string PostgreSqlVersions = "/usr/lib/postgresql";

    /// <summary>xunit v3 skips a test that throws an exception whose message starts with this prefix.</summary>
    internal const string SkipToken = "$XunitDynamicSkip$";

    private const string Jars = "/usr/share/java";
    private static readonly ConcurrentDictionary<Peer, string?> Absences = new();

    public const string IpTool = "/usr/sbin/ip";

    public const string BridgeTool = "/usr/sbin/bridge";

    public static string Java => "/usr/bin/java";

    /// <summary>Debian's Python. Another Python on the path may lack kazoo.</summary>
    public static string Python => "/usr/bin/python3";

    public static string ZkCli => "/usr/share/zookeeper/bin/zkCli.sh";

    public static string CClient => "/usr/lib/zookeeper/bin/cli_mt";

    public static string Strace => "/usr/bin/strace";

    public static string Chromium => "/usr/bin/chromium";

    public static string Wine => "/usr/lib/wine/wine64";

    public static string WineServer => "/usr/lib/wine/wineserver64";

    public static string Prometheus => "/usr/bin/prometheus";

    public static string Promtool => "/usr/bin/promtool";

    public static string RedisServer => "/usr/bin/redis-server";

    public static string Nginx => "/usr/sbin/nginx";

    public static string KerberosKdc => "/usr/sbin/krb5kdc";

    public static string KerberosDatabaseTool => "/usr/sbin/kdb5_util";

    public static string KerberosAdminTool => "/usr/sbin/kadmin.local";

    /// <summary>The class path of Apache's server and client, with a logger. The jar's manifest lists the other dependencies.</summary>
    public static string ZooKeeperClassPath => $"{Jars}/zookeeper.jar:{Jars}/slf4j-simple.jar";

    /// <summary>The additional class path that Apache's server needs for TLS.</summary>
    public static string NettyClassPath => string.Join(
        ':', ((string[])["buffer", "codec", "common", "handler", "resolver", "transport"]).Select(static name => $"{Jars}/netty-{name}.jar"));

    /// <summary>The class path of Curator's recipes and discovery, their dependencies, and ZooKeeper's own lock recipe.</summary>
    public static string CuratorClassPath => string.Join(
        ':',
        ZooKeeperClassPath,
        NettyClassPath,
        $"{Jars}/curator-recipes.jar",
        $"{Jars}/curator-framework.jar",
        $"{Jars}/curator-client.jar",
        $"{Jars}/curator-x-discovery.jar",
        $"{Jars}/zookeeper-recipes-lock.jar",
        $"{Jars}/jackson-databind.jar",
        $"{Jars}/jackson-core.jar",
        $"{Jars}/jackson-annotations.jar",
        $"{Jars}/guava.jar");

    /// <summary>Whether an external program is installed.</summary>
    public static bool Has(Peer peer) => Absences.GetOrAdd(peer, FindAbsence) is null;

    /// <summary>Skips the running test if a program is not installed, or fails it if <see cref="RequiredVariable"/> is 1.</summary>
    /// <exception cref="PeerAbsentException">A program is not installed.</exception>
    public static void Require(params Peer[] peers)
    {
        foreach (Peer peer in peers)
        {
            if (Absences.GetOrAdd(peer, FindAbsence) is not { } absence)
                continue;

            bool required = string.Equals(Environment.GetEnvironmentVariable(RequiredVariable), "1", StringComparison.Ordinal);
            string reason = $"{peer} is not installed ({absence}); run eng/install-peers.sh.";

            throw new PeerAbsentException(required ? reason : SkipToken + reason);
        }
    }

    private static string? FindAbsence(Peer peer) => peer switch
    {
        Peer.Apache => Missing(Java, $"{Jars}/zookeeper.jar", $"{Jars}/zookeeper-jute.jar", $"{Jars}/slf4j-simple.jar"),
        Peer.Curator => FindAbsence(Peer.Apache) ?? Missing(CuratorClassPath.Split(':')),
        Peer.ZkCli => FindAbsence(Peer.Apache) ?? Missing(ZkCli),
        Peer.Kazoo => Missing(Python) ?? (KazooImports() ? null : "Python module kazoo"),
        Peer.CClient => Missing(CClient),
        Peer.Strace => Missing(Strace),
        Peer.Chromium => Missing(Chromium),
        Peer.Wine => Missing(Wine, WineServer),
        Peer.Kerberos => Missing(KerberosKdc, KerberosDatabaseTool, KerberosAdminTool),
        Peer.Prometheus => Missing(Prometheus, Promtool),
        Peer.PostgreSql => Directory.Exists(PostgreSqlVersions) ? null : $"{PostgreSqlVersions} is missing",
        Peer.Zsh => Missing("/usr/bin/zsh"),
        Peer.Redis => Missing(RedisServer),
        Peer.Nginx => Missing(Nginx),
        Peer.Namespaces => Missing(IpTool, BridgeTool) ?? (Environment.IsPrivilegedProcess ? null : "root"),
        _ => throw new ArgumentOutOfRangeException(nameof(peer)),
    };

    private static string? Missing(params string[] files) => files.FirstOrDefault(file => !File.Exists(file));

    private static bool KazooImports() =>
        Directory.Exists("/usr/lib/python3/dist-packages/kazoo");
}

/// <summary>Thrown when a test needs a program that is not installed. xunit skips the test if the message has its skip prefix.</summary>
public sealed class PeerAbsentException(string message) : Exception(message);
