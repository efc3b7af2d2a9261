using System.Diagnostics;
using System.Net;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Fuzz.Tests.Sockets;

/// <summary>Sends mutated frames to a real server at a high rate, while a well-behaved client keeps working.</summary>
public sealed class SocketTests
{
    private const int FramesPerSecond = 20_000;
    private const int Fuzzers = 4;
    private const long MaxGrowth = 160L << 20;

    private static TimeSpan Length => TimeSpan.FromSeconds(TestScale.Of(quick: 4, middle: 5, full: 120));

    [Fact]
    public async Task Clients_that_send_garbage_leak_no_resources_and_do_not_block_a_healthy_client()
    {
        int seed = TestSeed.Value;
        await using CoordinationProcess server = await ServerResourceUsage.StartAsync(tickTime: 1000, Cancellation);
        using RawClient healthy = await RawClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, server.Port), 30_000);
        await healthy.CallAsync(OpCode.Create, new CreateRequest("/healthy", [1], Acl.Open, CreateMode.Persistent));
        TimeSpan alone = (await MeasureAsync(healthy, TimeSpan.FromSeconds(1))).Longest;
        (long memory, int descriptors, int threads) = (server.ResidentBytes(), server.Descriptors(), server.Threads());

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        SocketFuzzer[] fuzzers =
        [
            .. Enumerable.Range(0, Fuzzers).Select(i => new SocketFuzzer(new IPEndPoint(IPAddress.Loopback, server.Port), seed + i, FramesPerSecond / Fuzzers)),
        ];
        Task[] running = [.. fuzzers.Select(fuzzer => Task.Factory.StartNew(
            () => fuzzer.Run(stop.Token), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default))];
        using var machine = new StallGauge();
        (int responses, TimeSpan p99, TimeSpan longest) = await MeasureAsync(healthy, Length);
        TimeSpan stalled = machine.Longest;
        long peak = server.ResidentBytes();
        await stop.CancelAsync();
        await Task.WhenAll(running);

        await Eventually.HoldsAsync(() => server.Descriptors() <= descriptors + 2, () => $"{server.Descriptors()} descriptors");
        await SessionsEndAsync(server);
        long received = MetricOf(await FourLetterWord.SendCommandAsync(server.Port, "mntr", Cancellation), "zk_packets_received");
        TestContext.Current.SendDiagnosticMessage(
            "fuzz, sockets: {0:n0} frames ({1:n0}/s, {13:n0} taken), {2:n0} MB, {3} connections, {4:n0} MB back; healthy client {5} answers, p99 {6:n1} ms, longest {7:n1} ms"
            + " ({14:n1} alone, the machine stalls up to {8:n1} ms); memory {9} -> {10} MiB, threads {11} -> {12}",
            fuzzers.Sum(static fuzzer => fuzzer.Frames), fuzzers.Sum(static fuzzer => fuzzer.Frames) / Length.TotalSeconds,
            fuzzers.Sum(static fuzzer => fuzzer.Bytes) / 1_000_000, fuzzers.Sum(static fuzzer => fuzzer.Connections),
            fuzzers.Sum(static fuzzer => fuzzer.Received) / 1_000_000, responses, p99.TotalMilliseconds, longest.TotalMilliseconds,
            stalled.TotalMilliseconds, memory >> 20, peak >> 20, threads, server.Threads(), received, alone.TotalMilliseconds);
        Assert.InRange(peak, 0, memory + MaxGrowth);
        Assert.InRange(server.Threads(), 0, threads + 4);
        Assert.Equal(ErrorCode.Ok, (await healthy.CallAsync(OpCode.GetData, new GetDataRequest("/healthy", false))).Header.Error);
    }

    /// <summary>Measures the latency of alternating reads and writes.</summary>
    private static async Task<(int Answers, TimeSpan P99, TimeSpan Longest)> MeasureAsync(RawClient client, TimeSpan length)
    {
        long started = Stopwatch.GetTimestamp();
        List<TimeSpan> latencies = [];
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(2));
        while (Stopwatch.GetElapsedTime(started) < length)
        {
            long sent = Stopwatch.GetTimestamp();
            RawReply reply = latencies.Count % 2 == 0
                ? await client.CallAsync(OpCode.GetData, new GetDataRequest("/healthy", false))
                : await client.CallAsync(OpCode.SetData, new SetDataRequest("/healthy", [2], -1));
            latencies.Add(Stopwatch.GetElapsedTime(sent));
            Assert.Equal(ErrorCode.Ok, reply.Header.Error);
            await pace.WaitForNextTickAsync(Cancellation);
        }

        latencies.Sort();
        return (latencies.Count, latencies[latencies.Count * 99 / 100], latencies[^1]);
    }

    /// <summary>Waits until the fuzzers' sessions have expired and their watches and ephemeral znodes are removed.</summary>
    private static Task SessionsEndAsync(CoordinationProcess server) => Eventually.HoldsAsync(
        async () =>
        {
            string statistics = await FourLetterWord.SendCommandAsync(server.Port, "mntr", Cancellation);
            return MetricOf(statistics, "zk_global_sessions") <= 1 && MetricOf(statistics, "zk_watch_count") == 0 && MetricOf(statistics, "zk_ephemerals_count") == 0;
        },
        server.Describe);

    /// <summary>Throws for a missing metric, because a value of 0 would satisfy the check for leaks.</summary>
    private static long MetricOf(string statistics, string name)
    {
        string line = statistics.Split('\n').FirstOrDefault(line => line.StartsWith(name + "\t", StringComparison.Ordinal))
            ?? throw new InvalidOperationException($"The answer to mntr has no {name}:\n{statistics}");
        return long.Parse(line.Split('\t')[1]);
    }
}
