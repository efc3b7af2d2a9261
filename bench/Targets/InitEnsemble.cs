using System.Diagnostics;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Coordination.Bench.Load;
using Coordination.Client;

namespace Coordination.Bench.Targets;

/// <summary>The members that <c>coordination init</c> configures, each in its own process.</summary>
internal sealed class InitEnsemble : IDisposable
{
    private const int Size = EnsembleProcesses.Size;
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(60);
    private static readonly string[] TlsKeys = ["ssl", "client.certReload", "enforce.auth", "X509", "admin."];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("coordination-bench-init-");

    private InitEnsemble(string name, bool usesTls, Func<string, ProcessStartInfo> start, string[] settings, int size = Size)
    {
        int[][] ports = [.. ServerProcess.FreePorts(4 * size).Chunk(size)];
        string[] lists = [.. ports.Select(static list => string.Join(',', list))];
        RunTool(
            "init", Folder, "--members", $"{size}",
            "--client-port", lists[0], "--quorum-port", lists[1], "--election-port", lists[2], "--admin-port", lists[3]);
        Tls = usesTls ? ReadClientOptions() : null;
        Servers = [.. ports[0].Select((port, i) =>
        {
            string folder = Path.Combine(Folder, $"member-{i + 1}");
            string file = Path.Combine(folder, "zoo.cfg");
            string[] lines = File.ReadAllLines(file);
            File.WriteAllLines(file, [.. usesTls ? lines : WithoutTls(lines), "maxClientCnxns=0", .. settings]);
            return ServerProcess.Launch($"{name}, server {i + 1}", folder, port, _ => start(file));
        })];
    }

    /// <summary>The folder that <c>init</c> wrote.</summary>
    public string Folder => _directory.FullName;

    public IReadOnlyList<ServerProcess> Servers { get; }

    /// <summary>The application's certificate and the members' authority, or null without TLS.</summary>
    public SslClientAuthenticationOptions? Tls { get; }

    public string ConnectionString => string.Join(',', Servers.Select(static server => server.EndPoint));

    public LoadTarget Target => new([.. Servers.Select(static server => server.EndPoint)], [.. Servers.Select(static server => server.Id)]);

    public string AuthoritiesFile => Path.Combine(Folder, "app", "ca.pem");

    public string CertificateFile => Path.Combine(Folder, "app", "app.pem");

    /// <summary>Starts Coordination members, without waiting for them.</summary>
    public static InitEnsemble Coordination(bool usesTls, params string[] settings) =>
        new(KnownServers.CoordinationName, usesTls, KnownServers.CoordinationCommand, usesTls ? settings : ["admin.enableServer=false", .. settings]);

    /// <summary>Starts Coordination members with TLS and slow disks, without waiting for them.</summary>
    public static InitEnsemble Coordination(FsyncDelay? fsyncDelay, int size = Size) =>
        new(KnownServers.CoordinationName, usesTls: true, file => FsyncDelay.Add(KnownServers.CoordinationCommand(file), fsyncDelay), [], size);

    /// <summary>Starts Apache ZooKeeper members with the same files, without waiting for them.</summary>
    public static InitEnsemble Apache(FsyncDelay? fsyncDelay = null) => new(
        KnownServers.ApacheName, usesTls: true, file => FsyncDelay.Add(KnownServers.ApacheCommand(file), fsyncDelay),
        ["serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory", "admin.enableServer=false"]);

    /// <summary>Waits until every member serves, and returns the leader.</summary>
    public ServerProcess AwaitLeader()
    {
        long startedAt = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(startedAt) < WaitLimit)
        {
            string[] replies = [.. Servers.Select(server => Ask(server, "srvr"))];
            int leader = Array.FindIndex(replies, static reply => reply.Contains("Mode: leader", StringComparison.Ordinal));
            int followers = replies.Count(static reply => reply.Contains("Mode: follower", StringComparison.Ordinal));
            if (leader >= 0 && followers == Servers.Count - 1)
                return Servers[leader];
            Thread.Sleep(50);
        }

        throw new TimeoutException($"The members do not serve. {Servers[0].Name}: {string.Join('\n', Servers[0].Output())}");
    }

    /// <summary>Returns the reply to a four-letter command, or nothing if the member does not answer.</summary>
    public string Ask(ServerProcess server, string command)
    {
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = 5000 };
            socket.Connect(server.EndPoint);
            using Stream stream = Tls is null ? new NetworkStream(socket) : new SslStream(new NetworkStream(socket));
            (stream as SslStream)?.AuthenticateAsClient(Tls!);
            stream.Write(Encoding.ASCII.GetBytes(command));
            using var reader = new StreamReader(stream);
            return reader.ReadToEnd();
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            return "";
        }
    }

    /// <summary>Creates a client of the application that connects only to one member.</summary>
    public CoordinationClient Connect(ServerProcess server) => CoordinationClient.Create(server.EndPoint.ToString(), options =>
    {
        if (Tls is not null)
            (options.Tls.Enabled, options.Tls.AuthoritiesFile, options.Tls.CertificateFile) = (true, AuthoritiesFile, CertificateFile);
    });

    public void Dispose()
    {
        foreach (ServerProcess server in Servers)
            server.Dispose();
        _directory.Delete(recursive: true);
    }

    private static IEnumerable<string> WithoutTls(string[] lines) => lines
        .Where(static line => !TlsKeys.Any(key => line.StartsWith(key, StringComparison.Ordinal)))
        .Select(static line => line.Replace("secureClientPort", "clientPort", StringComparison.Ordinal));

    private static void RunTool(params string[] arguments)
    {
        ProcessStartInfo start = new("dotnet", [KnownServers.Built("Cli"), .. arguments]) { RedirectStandardOutput = true, UseShellExecute = false };
        using Process tool = Process.Start(start)!;
        string output = tool.StandardOutput.ReadToEnd();
        tool.WaitForExit();
        if (tool.ExitCode != 0)
            throw new InvalidOperationException($"The tool failed. {output}");
    }

    private SslClientAuthenticationOptions ReadClientOptions() => new()
    {
        TargetHost = "127.0.0.1",
        ClientCertificateContext = SslStreamCertificateContext.Create(X509Certificate2.CreateFromPemFile(CertificateFile), null, offline: true),
        CertificateChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(AuthoritiesFile) },
            RevocationMode = X509RevocationMode.NoCheck,
        },
    };
}
