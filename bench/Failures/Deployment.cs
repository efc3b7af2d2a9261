using System.Diagnostics;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Failures;

/// <summary>One product's three TLS members, which start on first use, and the applications that connect to them.</summary>
internal sealed class Deployment(bool isApache) : IDisposable
{
    private static readonly string[] Jars = ["curator-recipes", "curator-framework", "curator-client", "curator-x-discovery", "guava", "netty-resolver"];
    private static readonly Lazy<string> ClassPath = new(CompileJava);
    private InitEnsemble? _ensemble;

    public bool IsApache => isApache;

    /// <summary>The product with its own client library.</summary>
    public string Name => isApache ? "Curator on Apache" : KnownServers.CoordinationName;

    public InitEnsemble Ensemble
    {
        get
        {
            if (_ensemble is null)
            {
                _ensemble = isApache ? InitEnsemble.Apache() : InitEnsemble.Coordination(usesTls: true);
                _ensemble.AwaitLeader();
            }

            return _ensemble;
        }
    }

    public ServerProcess AwaitMember(bool isLeader)
    {
        ServerProcess leader = Ensemble.AwaitLeader();
        return isLeader ? leader : Ensemble.Servers.First(server => server != leader);
    }

    /// <summary>Starts an application with the product's own client library.</summary>
    /// <param name="servers">The connection string, or null for the addresses of all members.</param>
    public Application Start(string role, string? servers = null) =>
        isApache ? StartCurator(role, servers) : StartSdk(role, $"--ConnectionStrings:Coordination={servers ?? Ensemble.ConnectionString}");

    public Application StartSdk(string role, params string[] settings) => Application.DotNet(role,
    [
        $"--ConnectionStrings:Coordination={Ensemble.ConnectionString}", "--Coordination:Tls:Enabled=true",
        $"--Coordination:Tls:AuthoritiesFile={Ensemble.AuthoritiesFile}", $"--Coordination:Tls:CertificateFile={Ensemble.CertificateFile}",
        .. settings,
    ]);

    public Application StartCurator(string role, string? servers = null) => new(port => new ProcessStartInfo("java",
    [
        "-Dzookeeper.client.secure=true", "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
        $"-Dzookeeper.ssl.trustStore.location={Ensemble.AuthoritiesFile}", $"-Dzookeeper.ssl.keyStore.location={Ensemble.CertificateFile}",
        "-Dsun.net.httpserver.nodelay=true", "-Dsun.net.httpserver.maxIdleConnections=10000",
        "-cp", ClassPath.Value, "CuratorApplication", servers ?? Ensemble.ConnectionString, role, $"{port}",
    ]));

    public void Dispose() => _ensemble?.Dispose();

    private static string CompileJava()
    {
        string classes = Path.Combine(AppContext.BaseDirectory, "java");
        string classPath = string.Join(':', [classes, KnownServers.ApacheClassPath, .. Jars.Select(static name => $"/usr/share/java/{name}.jar")]);
        string source = Path.Combine(KnownServers.RepositoryRoot(), "bench", "Failures", "java", "CuratorApplication.java");
        using Process compiler = Process.Start("javac", ["-d", classes, "-cp", classPath, source]);
        compiler.WaitForExit();
        return compiler.ExitCode == 0 ? classPath : throw new InvalidOperationException($"{source} does not compile.");
    }
}
