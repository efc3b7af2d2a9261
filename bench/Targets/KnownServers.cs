using System.Diagnostics;

namespace Coordination.Bench.Targets;

/// <summary>Starts each kind of server with the same configuration, on the same disk, and with every write fsynced.</summary>
internal static class KnownServers
{
    private const string ApacheJar = "/usr/share/java/zookeeper.jar";

    // Apache ZooKeeper needs Netty jars for TLS that its own jar's manifest does not list.
    public const string ApacheClassPath = ApacheJar + ":/usr/share/java/netty-codec.jar:/usr/share/java/netty-all.jar";

    // The path of the published server. If the environment variable supplies one, the benchmark does not publish its own.
    private static string? _published =
        Environment.GetEnvironmentVariable("COORDINATION_SERVER_PROGRAM") is { Length: > 0 } program ? Path.GetFullPath(program) : null;

    public const string CoordinationName = "Coordination";

    public const string ApacheName = "Apache 3.8.0";

    public static string Build => _published is null ? "JIT" : "Native AOT";

    public static bool ApacheIsInstalled => File.Exists(ApacheJar);

    /// <summary>Starts Debian's Apache ZooKeeper with a 2 GB heap and otherwise the JVM's defaults.</summary>
    public static ServerProcess Apache(params string[] settings)
    {
        string directory = NewDirectory("apache");
        return ServerProcess.Start(ApacheName, directory, port => ApacheCommand(WriteConfiguration(directory, port, settings)));
    }

    /// <summary>Starts an ensemble of three servers like <see cref="Apache"/>, without waiting for them.</summary>
    public static EnsembleProcesses ApacheEnsemble(params string[] settings) => EnsembleProcesses.Launch(ApacheName, ApacheCommand, settings);

    /// <summary>Starts an ensemble of three Coordination servers, without waiting for them.</summary>
    public static EnsembleProcesses CoordinationEnsemble(params string[] settings) =>
        EnsembleProcesses.Launch(CoordinationName, CoordinationCommand, settings);

    public static ProcessStartInfo CoordinationCommand(string configuration) => Command([.. ServerProgram(), configuration]);

    /// <summary>Starts a Coordination server: the Native AOT build after <see cref="UsePublished"/>, and otherwise the JIT build.</summary>
    /// <param name="settings">Additional lines for the configuration file.</param>
    /// <param name="environment">Environment variables for the .NET runtime. If they are set, the JIT build is used.</param>
    public static ServerProcess Coordination(
        string name, IReadOnlyList<string> settings, IReadOnlyDictionary<string, string>? environment = null, FsyncDelay? fsyncDelay = null)
    {
        string directory = NewDirectory("ours");
        return ServerProcess.Start(name, directory, port =>
        {
            string configuration = WriteConfiguration(directory, port, settings);
            string[] program = environment is null ? ServerProgram() : JitProgram();
            return WithEnvironment(FsyncDelay.Add(Command([.. program, configuration]), fsyncDelay), environment);
        });
    }

    /// <summary>Starts a published server with the default settings.</summary>
    public static ServerProcess Standalone(string name, string program, FsyncDelay? fsyncDelay = null)
    {
        string directory = NewDirectory("ours");
        return ServerProcess.Start(name, directory, port =>
            FsyncDelay.Add(Command([Path.GetFullPath(program), WriteConfiguration(directory, port, [])]), fsyncDelay));
    }

    /// <summary>Starts the stub server in its own process.</summary>
    /// <param name="tls">A port and a certificate file, to serve TLS too.</param>
    public static ServerProcess Stub(string name, bool fsyncs, params string[] tls)
    {
        string directory = NewDirectory("stub");
        string self = typeof(KnownServers).Assembly.Location;
        return ServerProcess.Start(name, directory, port =>
            new ProcessStartInfo("dotnet", [self, "stub-server", $"{fsyncs}", $"{port}", directory, .. tls]));
    }

    private static ProcessStartInfo WithEnvironment(ProcessStartInfo info, IReadOnlyDictionary<string, string>? environment)
    {
        foreach ((string key, string value) in environment ?? new Dictionary<string, string>())
            info.Environment[key] = value;
        return info;
    }

    private static string WriteConfiguration(string directory, int port, IReadOnlyList<string> settings)
    {
        string path = Path.Combine(directory, "zoo.cfg");
        File.WriteAllText(path, $"""
            tickTime=2000
            dataDir={Path.Combine(directory, "data")}
            clientPort={port}
            clientPortAddress=127.0.0.1
            maxClientCnxns=0
            admin.enableServer=false
            {string.Join('\n', settings)}

            """);
        return path;
    }

    public static ProcessStartInfo ApacheCommand(string configuration) => new("java")
    {
        ArgumentList = { "-Xmx2g", "-cp", ApacheClassPath, "org.apache.zookeeper.server.quorum.QuorumPeerMain", configuration },
    };

    /// <summary>Publishes the server with Native AOT and uses that build from now on, unless publishing fails.</summary>
    public static void UsePublished() =>
        _published ??= Environment.GetEnvironmentVariable("COORDINATION_SERVER_PROGRAM") ?? PublishedServer.Publish(RepositoryRoot());

    private static ProcessStartInfo Command(string[] command) => new(command[0], command[1..]);

    private static string[] ServerProgram() => _published is null ? JitProgram() : [_published];

    private static string[] JitProgram() => ["dotnet", Built("Server")];

    /// <summary>The assembly of a project in <c>src</c> that was built with the benchmark.</summary>
    public static string Built(string project)
    {
        string configuration = new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;
        string path = Path.Combine(RepositoryRoot(), "src", project, "bin", configuration, "net10.0", $"Coordination.{project}.dll");
        return File.Exists(path) ? path : throw new FileNotFoundException($"Build src/{project} first.", path);
    }

    public static string RepositoryRoot()
    {
        for (DirectoryInfo? at = new(AppContext.BaseDirectory); at is not null; at = at.Parent)
        {
            if (File.Exists(Path.Combine(at.FullName, "Recipes.sln")))
                return at.FullName;
        }

        throw new DirectoryNotFoundException(
            "No parent directory contains Recipes.sln. Run the benchmark from a checkout of the repository.");
    }

    private static string NewDirectory(string name) => Directory.CreateTempSubdirectory($"coordination-bench-{name}-").FullName;
}
