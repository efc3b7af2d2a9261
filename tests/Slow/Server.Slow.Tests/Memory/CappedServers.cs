using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Coordination.Testing;

namespace Coordination.Server.Tests.Memory;

/// <summary>A standalone server or an ensemble, each server in a process whose GC heap is limited.</summary>
internal sealed class CappedServers : IAsyncDisposable
{
    private const int AddressInUse = 5;

    private readonly TempDirectory _home = new("memory-");
    private readonly RunningProcess?[] _processes;
    private readonly int[] _ports;
    private readonly ProcessOptions _options;

    private CappedServers(int count, int heapMiB)
    {
        _processes = new RunningProcess?[count];
        _ports = LoopbackPort.Free(3 * count);
        string limit = ((long)heapMiB << 20).ToString("x", CultureInfo.InvariantCulture);
        _options = new ProcessOptions { Environment = new Dictionary<string, string?> { ["DOTNET_GCHeapHardLimit"] = limit } };
        string[] members = [.. All.Select(i => $"server.{i + 1}=127.0.0.1:{_ports[count + i]}:{_ports[(2 * count) + i]}")];
        foreach (int i in All)
        {
            string data = Directory.CreateDirectory(_home.Combine($"{i}")).FullName;
            File.WriteAllText(Path.Combine(data, "myid"), $"{i + 1}");

            // The long limits leave a paused follower connected until its backlog forces the decision.
            File.WriteAllLines(_home.Combine($"{i}.cfg"),
            [
                $"dataDir={data}", $"clientPort={_ports[i]}", "clientPortAddress=127.0.0.1", "tickTime=2000", "initLimit=30",
                "syncLimit=30", "maxClientCnxns=0", "4lw.commands.whitelist=*", "preAllocSize=1024", "forceSync=no",
                "coordination.heartbeatTimeout=0",
                .. count > 1 ? members : [],
            ]);
        }
    }

    public IEnumerable<int> All => Enumerable.Range(0, _processes.Length);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public RunningProcess this[int server] => _processes[server]!;

    public static async Task<CappedServers> StartAsync(int count, int heapMiB)
    {
        LinuxOnly.Require();
        for (int attempt = 1; ; attempt++)
        {
            CappedServers servers = new(count, heapMiB);
            try
            {
                foreach (int server in servers.All)
                    servers.Start(server);
                await servers.ServeAsync();
                return servers;
            }
            catch (PortTakenException) when (attempt < LoopbackPort.Attempts)
            {
                await servers.DisposeAsync();
            }
            catch
            {
                await servers.DisposeAsync();
                throw;
            }
        }
    }

    public void Start(int server) => _processes[server] = RunningProcess.Start(
        ServerProgram.Command[0], [.. ServerProgram.Command.Skip(1), _home.Combine($"{server}.cfg")], _options);

    public async Task KillAsync(int server)
    {
        if (_processes[server] is { } process)
            await process.DisposeAsync();
        _processes[server] = null;
    }

    public Task<RawClient> ConnectAsync(int server) => RawClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, _ports[server]), 40_000);

    /// <summary>Waits until every running server serves the same transactions.</summary>
    /// <returns>The leader, or the standalone server.</returns>
    public async Task<int> ServeAsync()
    {
        int[] running = [.. All.Where(server => _processes[server] is not null)];
        int leader = -1;
        await Eventually.HoldsAsync(
            async () =>
            {
                string?[] modes = await Task.WhenAll(running.Select(server => ReadAsync(server, "srvr", "Mode: ")));
                string?[] zxids = await Task.WhenAll(running.Select(server => ReadAsync(server, "srvr", "Zxid: ")));
                leader = Array.FindIndex(modes, static mode => mode is "leader" or "standalone");

                // A new leader reports the start of its epoch, which is not a transaction.
                return leader >= 0 && Array.TrueForAll(modes, static mode => mode is not null)
                    && (zxids[leader]?.EndsWith("00000000", StringComparison.Ordinal) == true
                        || Array.TrueForAll(zxids, zxid => zxid == zxids[leader]));
            },
            Hang.Limit,
            ToString,
            Cancellation);
        return running[leader];
    }

    public async Task<long> MonitorAsync(int server, string key) =>
        long.Parse(await ReadAsync(server, "mntr", $"{key}\t") ?? throw new InvalidOperationException(key), CultureInfo.InvariantCulture);

    public Task LogsAsync(int server, string text) => this[server].WaitForTextAsync(text, Hang.Limit, Cancellation);

    public override string ToString() => string.Join('\n', All.Where(server => _processes[server] is not null).Select(server =>
        $"server {server + 1}:\n{string.Join('\n', $"{this[server].Output}{this[server].Error}".Split('\n').TakeLast(25))}"));

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(All.Select(KillAsync));
        _home.Dispose();
    }

    private async Task<string?> ReadAsync(int server, string command, string prefix)
    {
        if (this[server].HasExited)
        {
            string message = $"Server {server + 1} exited with code {this[server].ExitCode}.\n{this}";
            throw this[server].ExitCode == AddressInUse ? new PortTakenException(message) : new InvalidOperationException(message);
        }

        try
        {
            string answer = await FourLetterWord.AskAsync(_ports[server], command, Cancellation);
            return Array.Find(answer.Split('\n'), line => line.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..];
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            return null;
        }
    }
}
