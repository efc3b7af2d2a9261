using System.Globalization;
using Coordination.Testing;

namespace Coordination.Server.Tests.Memory;

/// <summary>A standalone server or an ensemble, each server in a process whose GC heap is limited. Servers are numbered from 0.</summary>
internal sealed class CappedServers(ProcessEnsemble ensemble, Dictionary<string, string?> environment) : IAsyncDisposable
{
    private const string HeapVariable = "DOTNET_GCHeapHardLimit";

    public IReadOnlyList<MemberProcess> Members => ensemble.Members;

    public IEnumerable<int> All => Enumerable.Range(0, ensemble.Members.Count);

    public RunningProcess this[int server] => ensemble.Members[server].Process;

    public static async Task<CappedServers> StartAsync(
        int count, int heapMiB, bool fsyncs = false, Dictionary<string, string>? settings = null, MemberKind kind = MemberKind.Current)
    {
        LinuxOnly.Require();
        Dictionary<string, string?> environment = new() { [HeapVariable] = HeapValue(heapMiB) };
        ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(new()
        {
            Kinds = [.. Enumerable.Repeat(kind, count)],
            Environment = environment,
            Steady = false,
            TickTime = 2000,

            // With these long timeouts, a paused follower stays connected until its backlog exceeds the memory limit.
            Configuration = new Dictionary<string, string>(settings ?? [])
            {
                ["initLimit"] = "30",
                ["syncLimit"] = "30",
                ["forceSync"] = fsyncs ? "yes" : "no",
                ["coordination.heartbeatTimeout"] = settings?.GetValueOrDefault("coordination.heartbeatTimeout") ?? "0",
            },
        });
        return new(ensemble, environment);
    }

    /// <summary>Sets the heap limit of the servers that start from now on.</summary>
    public void SetHeap(int heapMiB) => environment[HeapVariable] = HeapValue(heapMiB);

    public void Start(int server) => ensemble.Members[server].Start();

    public Task KillAsync(int server) => ensemble.Members[server].KillAsync();

    public Task<RawClient> ConnectAsync(int server) => RawClient.ConnectAsync(ensemble.Members[server].Endpoint, 40_000);

    /// <summary>
    /// Waits until all running servers have the same last zxid. Returns the index of the leader or of the standalone server.
    /// </summary>
    public async Task<int> ServeAsync()
    {
        int leader = -1;
        await Eventually.HoldsAsync(
            async () =>
            {
                leader = (int)(await ensemble.ServesAsync(Cancellation)).Id - 1;
                string? last = await ReadAsync(leader, "srvr", "Zxid: ");
                string?[] zxids = await Task.WhenAll(
                    All.Where(server => ensemble.Members[server].IsRunning).Select(server => ReadAsync(server, "srvr", "Zxid: ")));

                // A new leader reports the first zxid of its epoch. That is not a transaction, so the followers need not match it.
                return last is not null && (last.EndsWith("00000000", StringComparison.Ordinal) || zxids.All(zxid => zxid == last));
            },
            ToString);
        return leader;
    }

    public async Task<long> MonitorAsync(int server, string key) =>
        long.Parse(await ReadAsync(server, "mntr", $"{key}\t") ?? throw new InvalidOperationException(key), CultureInfo.InvariantCulture);

    public Task LogsAsync(int server, string text) => this[server].WaitForTextAsync(text, Hang.Limit, Cancellation);

    public override string ToString() => ensemble.ToString();

    public ValueTask DisposeAsync() => ensemble.DisposeAsync();

    private static string HeapValue(int heapMiB) => $"{(long)heapMiB << 20:x}";

    private async Task<string?> ReadAsync(int server, string command, string prefix) =>
        (await ensemble.Members[server].SendCommandAsync(command, Cancellation)).Split('\n')
            .FirstOrDefault(line => line.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..];
}
