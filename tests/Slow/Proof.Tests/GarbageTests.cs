using System.Globalization;
using Coordination.Proof.Tests.Processes;
using Coordination.Proof.Worker.LoadGenerators;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>
/// Other processes send garbage, stay silent or open thousands of sessions while a client works. The client must see no error and no long
/// delay. The server's memory must stay bounded and be released, and its log must not be flooded.
/// </summary>
public sealed class GarbageTests
{
    private const int MaxFrame = 0xfffff;

    /// <summary>The memory allowed per open connection, in addition to the fixed <see cref="SlackBytes"/>.</summary>
    private const long BytesPerConnection = 32 * 1024;
    private const long SlackBytes = 96L * 1024 * 1024;

    /// <summary>
    /// The memory growth allowed between waves of connections, to absorb GC noise. A leak of 4 KiB per connection would exceed it.
    /// </summary>
    private const long GrowthPerWaves = 48L * 1024 * 1024;

    /// <summary>
    /// The number of log lines allowed per wave of connections. The server logs each kind of problem when it starts and summarizes it when
    /// it ends, and a problem can span two rate-limit intervals.
    /// </summary>
    private const int MaxLogLines = 40;

    private static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(3);

    [Fact]
    public async Task Garbage_and_silent_connections_are_closed_without_affecting_other_clients()
    {
        using var machine = new StallGauge();
        await using CoordinationProcess server = await ServerResourceUsage.StartAsync(tickTime: 2000, Cancellation);
        await using WellBehavedClient client = await WellBehavedClient.StartAsync(server.ConnectionString, Cancellation);
        await using var gauge = new MemoryGauge(server);
        await client.IsWarmAsync(Cancellation);
        long before = server.ResidentBytes();
        int linesBefore = server.LogLines().Length;
        int descriptorsBefore = server.Descriptors();

        var waves = new List<GarbageWave>();
        for (int wave = 0; wave < WorkloadSizes.GarbageWaves; wave++)
            waves.Add(await WaveAsync(server, gauge, descriptorsBefore, before));
        ClientStatistics statistics = await client.StopAsync();

        string[] lines = server.LogLines()[linesBefore..];
        foreach (GarbageWave wave in waves)
            TestReport.Line($"garbage: {string.Join("; ", wave.Reports)}; memory {MemoryGauge.MiB(wave.Peak):f0} MiB peak, {MemoryGauge.MiB(wave.After):f0} after");
        TestReport.Line($"garbage: client {statistics}; server memory {MemoryGauge.MiB(before):f0} MiB before all; {lines.Length} log lines in {waves.Count} waves");
        TimeSpan stalled = 2 * machine.Longest;
        Assert.All(waves, wave => AssertCut(wave, stalled));
        AssertClientWasServed(statistics, stalled);
        AssertMemory(before, waves.Max(wave => wave.Peak), waves[^1].After, WorkloadSizes.SilentSockets + (3 * WorkloadSizes.GarbagePeers) + WorkloadSizes.DrippingPeers);
        Assert.True(waves[^1].After <= waves[0].After + GrowthPerWaves, "The server's memory grows with each wave.");
        AssertLoggedOnce(lines, waves.Count);
    }

    [Fact]
    public async Task Thousands_of_idle_sessions_and_their_expiry_do_not_affect_other_clients()
    {
        using var machine = new StallGauge();
        await using CoordinationProcess server = await ServerResourceUsage.StartAsync(tickTime: 2000, Cancellation);
        await using WellBehavedClient client = await WellBehavedClient.StartAsync(server.ConnectionString, Cancellation);
        await using var gauge = new MemoryGauge(server);
        await client.IsWarmAsync(Cancellation);
        long before = server.ResidentBytes();
        int descriptorsBefore = server.Descriptors();
        int sessionsBefore = await SessionsAsync(server);

        await using var load = WorkerProcess.Start(
            "idle", $"server={server.ConnectionString}", $"count={WorkloadSizes.IdleSessions}", $"session-timeout={WorkloadSizes.IdleSessionTimeout}");
        await load.Process.WaitForLineAsync(line => string.Equals(line.TrimEnd(), IdleSessions.ReadyLine, StringComparison.Ordinal), Hang.Limit, Cancellation);
        string alive = await load.Process.WaitForLineAsync(
            static line => line.Split(' ') is ["alive", _, "replies", var replies]
                && long.Parse(replies, CultureInfo.InvariantCulture) >= (long)WorkloadSizes.IdleSessions * WorkloadSizes.IdlePings,
            Hang.Limit,
            Cancellation);
        Assert.StartsWith($"alive {WorkloadSizes.IdleSessions} ", alive, StringComparison.Ordinal);
        long peak = gauge.TakePeak();

        // The process is killed, so its sessions all expire at once instead of being closed.
        await load.DisposeAsync();
        await Eventually.HoldsAsync(() => server.Descriptors() <= descriptorsBefore + 8, () => $"{server.Descriptors()} descriptors");
        await Eventually.HoldsAsync(async () => await SessionsAsync(server) <= sessionsBefore, server.Describe);
        long stormPeak = gauge.TakePeak();
        long after = await SettledMemoryAsync(server, before + SlackBytes);
        ClientStatistics statistics = await client.StopAsync();

        TestReport.Line(
            $"idle sessions: {alive.Trim()}; client {statistics}; server memory {MemoryGauge.MiB(before):f0} MiB before, {MemoryGauge.MiB(peak):f0} with"
            + $" {WorkloadSizes.IdleSessions} sessions, {MemoryGauge.MiB(stormPeak):f0} while they expired, {MemoryGauge.MiB(after):f0} after");
        AssertClientWasServed(statistics, 2 * machine.Longest);
        AssertMemory(before, Math.Max(peak, stormPeak), after, WorkloadSizes.IdleSessions);
    }

    private static async Task<int> SessionsAsync(CoordinationProcess server)
    {
        string statistics = await FourLetterWord.SendCommandAsync(server.Port, "mntr", Cancellation);
        return statistics.Split('\n').Select(static line => line.Split('\t')).Where(static line => line[0] == "zk_global_sessions")
            .Select(static line => int.Parse(line[1], CultureInfo.InvariantCulture)).Single();
    }

    private static async Task<GarbageWave> WaveAsync(CoordinationProcess server, MemoryGauge gauge, int descriptorsBefore, long before)
    {
        await using var silent = WorkerProcess.Start("silent", $"server={server.ConnectionString}", $"count={WorkloadSizes.SilentSockets}");
        await using var garbage = WorkerProcess.Start(
            "garbage", $"server={server.ConnectionString}", $"count={WorkloadSizes.GarbagePeers}", $"dripping={WorkloadSizes.DrippingPeers}",
            $"seed={TestSeed.Value}", $"max-frame={MaxFrame}");
        LoadReport[] reports = [.. await ReportsAsync(silent, 1), .. await ReportsAsync(garbage, 4)];
        long peak = gauge.TakePeak();
        await Eventually.HoldsAsync(() => server.Descriptors() <= descriptorsBefore + 8, () => $"{server.Descriptors()} descriptors");
        return new GarbageWave(reports, peak, await SettledMemoryAsync(server, before + SlackBytes));
    }

    private static async Task<LoadReport[]> ReportsAsync(WorkerProcess load, int count)
    {
        await load.Process.WaitForExitAsync(Cancellation);
        LoadReport[] reports =
        [
            .. load.Process.Output.Split('\n')
                .Where(line => line.StartsWith(LoadReport.Prefix, StringComparison.Ordinal))
                .Select(LoadReport.FromLine),
        ];
        Assert.True(reports.Length == count, $"{load.Process.Output}\n{load.Process.Error}");
        return reports;
    }

    /// <summary>Gives the server's memory usage time to drop, and returns it. An idle process runs a GC only when it allocates.</summary>
    private static async Task<long> SettledMemoryAsync(CoordinationProcess server, long goal)
    {
        using var checks = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        for (int i = 0; i < 60 && server.ResidentBytes() > goal; i++)
            await checks.WaitForNextTickAsync(Cancellation);
        return server.ResidentBytes();
    }

    /// <summary>
    /// Asserts that the server closed every connection in time. <paramref name="stalled"/> allows for the machine's scheduling delays.
    /// </summary>
    private static void AssertCut(GarbageWave wave, TimeSpan stalled)
    {
        Assert.All(wave.Reports, report => Assert.True(report.Left == 0 && report.Unopened == 0, $"{report}"));
        TimeSpan min = SilenceLimit - TimeSpan.FromSeconds(1) - stalled;
        Assert.InRange(wave.Reports[0].Shortest, min, SilenceLimit + TimeSpan.FromSeconds(4) + stalled);
        Assert.InRange(wave.Reports[0].Longest, min, SilenceLimit + TimeSpan.FromSeconds(6) + stalled);
    }

    private static void AssertClientWasServed(ClientStatistics statistics, TimeSpan stalled)
    {
        Assert.True(statistics.Operations.Count > 100, $"{statistics}");
        double longest = Math.Max(statistics.Operations.Longest, statistics.Watches.Longest);
        Assert.True(
            longest < (LongestWait + stalled).TotalMilliseconds,
            $"{statistics}, {stalled.TotalMilliseconds:f0} ms allowed for machine stalls");
    }

    private static void AssertMemory(long before, long peak, long after, int connections)
    {
        Assert.True(peak <= before + SlackBytes + (connections * BytesPerConnection), $"{MemoryGauge.MiB(before)} MiB grew to {MemoryGauge.MiB(peak)}.");
        Assert.True(after <= before + SlackBytes, $"{MemoryGauge.MiB(before)} MiB before, {MemoryGauge.MiB(after)} after.");
    }

    private static void AssertLoggedOnce(string[] lines, int waves)
    {
        // Each session that ends logs exactly one line. All other messages are rate-limited.
        ILookup<bool, string> byKind = lines.ToLookup(static line => line.Contains("[301] Session 0x", StringComparison.Ordinal));
        Assert.Distinct(byKind[true].Select(static line => line.Split("Session ")[1].Split(' ')[0]));
        lines = [.. byKind[false]];
        Assert.NotEmpty(lines);
        Assert.True(lines.Length <= MaxLogLines * waves, $"{lines.Length} lines, starting with: {string.Join('\n', lines.Take(60))}");
    }
}

/// <summary>One wave of garbage and silent connections.</summary>
/// <param name="Reports">The result of each group of connections, with the silent ones first.</param>
/// <param name="Peak">The server's peak memory.</param>
/// <param name="After">The server's memory afterwards.</param>
internal sealed record GarbageWave(IReadOnlyList<LoadReport> Reports, long Peak, long After);
