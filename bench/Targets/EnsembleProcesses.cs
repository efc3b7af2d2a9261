using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Coordination.Bench.Load;

namespace Coordination.Bench.Targets;

/// <summary>An ensemble of three servers, each in its own process with its own data directory.</summary>
internal sealed class EnsembleProcesses : IDisposable
{
    /// <summary>The ensemble size that the performance targets assume.</summary>
    public const int Size = 3;

    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(60);

    private EnsembleProcesses(string name, IReadOnlyList<ServerProcess> servers)
    {
        Name = name;
        Servers = servers;
    }

    public string Name { get; }

    public IReadOnlyList<ServerProcess> Servers { get; }

    public IReadOnlyList<IPEndPoint> EndPoints => [.. Servers.Select(static server => server.EndPoint)];

    public LoadTarget Target => new(EndPoints, [.. Servers.Select(static server => server.Id)]);

    /// <summary>Starts three servers at the same time, without waiting for them.</summary>
    /// <param name="start">Returns the command that starts a member, given its configuration file.</param>
    /// <param name="settings">Additional lines for every configuration file.</param>
    public static EnsembleProcesses Launch(string name, Func<string, ProcessStartInfo> start, params string[] settings)
    {
        int[] ports = ServerProcess.FreePorts(3 * Size);
        string members = string.Join(
            '\n', settings.Concat(Enumerable.Range(0, Size).Select(i => $"server.{i + 1}=127.0.0.1:{ports[Size + i]}:{ports[(2 * Size) + i]}")));
        List<(string Directory, string Configuration)> prepared = [];
        for (int i = 0; i < Size; i++)
        {
            string directory = Directory.CreateTempSubdirectory($"coordination-bench-{i + 1}-").FullName;
            prepared.Add((directory, Write(directory, ports[i], i + 1, members)));
        }

        return new EnsembleProcesses(name, [.. prepared.Select((member, i) =>
            ServerProcess.Launch($"{name}, server {i + 1}", member.Directory, ports[i], _ => start(member.Configuration)))]);
    }

    /// <summary>Waits until every server grants sessions.</summary>
    public EnsembleProcesses AwaitAll()
    {
        foreach (ServerProcess server in Servers)
            server.AwaitSession();
        Target.Settle();
        return this;
    }

    /// <summary>Finds the leader with the four-letter command <c>srvr</c>.</summary>
    public ServerProcess Leader()
    {
        long startedAt = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(startedAt) < WaitLimit)
        {
            if (Servers.FirstOrDefault(static server => ModeOf(server.EndPoint) == "leader") is { } leader)
                return leader;
            Thread.Sleep(20);
        }

        throw new TimeoutException($"{Name}: no leader was elected.");
    }

    /// <summary>Waits until a server has rejoined as a follower.</summary>
    public void AwaitFollower(ServerProcess server)
    {
        long startedAt = Stopwatch.GetTimestamp();
        while (ModeOf(server.EndPoint) != "follower")
        {
            if (Stopwatch.GetElapsedTime(startedAt) > WaitLimit)
                throw new TimeoutException($"{server.Name} did not rejoin as a follower.");
            Thread.Sleep(20);
        }

        AwaitAll();
    }

    public void Dispose()
    {
        foreach (ServerProcess server in Servers)
            server.Dispose();
    }

    private static string? ModeOf(IPEndPoint endPoint)
    {
        const string mode = "Mode: ";
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = 1000 };
            socket.Connect(endPoint);
            socket.Send("srvr"u8);
            byte[] buffer = new byte[4096];
            var text = new StringBuilder();
            for (int count = socket.Receive(buffer); count > 0; count = socket.Receive(buffer))
                text.Append(Encoding.UTF8.GetString(buffer, 0, count));
            return text.ToString().Split('\n').FirstOrDefault(static line => line.StartsWith(mode, StringComparison.Ordinal))?[mode.Length..].Trim();
        }
        catch (SocketException)
        {
            return null;
        }
    }

    private static string Write(string directory, int clientPort, int id, string members)
    {
        string data = Path.Combine(directory, "data");
        Directory.CreateDirectory(data);
        File.WriteAllText(Path.Combine(data, "myid"), $"{id}\n");
        string path = Path.Combine(directory, "zoo.cfg");
        File.WriteAllText(path, $"""
            tickTime=2000
            initLimit=10
            syncLimit=5
            dataDir={data}
            clientPort={clientPort}
            clientPortAddress=127.0.0.1
            maxClientCnxns=0
            admin.enableServer=false
            4lw.commands.whitelist=srvr
            {members}

            """);
        return path;
    }
}
