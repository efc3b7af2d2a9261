using System.Diagnostics;
using Coordination.Testing;

namespace Coordination.Fuzz.Tests.Serving;

/// <summary>Sends arbitrary frames in any connection state to the server core, without sockets or files.</summary>
public sealed class ReplicaTests
{
    private static int Frames => TestScale.Of("COORDINATION_FUZZ_REQUESTS", quick: 100_000, middle: 2_500_000, full: 40_000_000);

    [Fact]
    public async Task Random_frames_violate_no_invariant_of_the_server()
    {
        int first = TestSeed.Value;
        int threads = Math.Clamp(Environment.ProcessorCount, 1, 4);
        ReplicaFuzzer[] fuzzers = [.. Enumerable.Range(0, threads).Select(thread => new ReplicaFuzzer(first + (thread * 1_000_000), static () => new FuzzFixture()))];
        long started = Stopwatch.GetTimestamp();
        TimeSpan cpu = Environment.CpuUsage.TotalTime;
        await Task.WhenAll(fuzzers.Select(fuzzer => Task.Factory.StartNew(
            () => fuzzer.Run(Frames / threads, TestScale.Budget(seconds: 8)),
            TestContext.Current.CancellationToken,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default)));

        double seconds = Stopwatch.GetElapsedTime(started).TotalSeconds;
        cpu = Environment.CpuUsage.TotalTime - cpu;
        long frames = fuzzers.Sum(static fuzzer => fuzzer.Frames);
        long transactions = fuzzers.Sum(static fuzzer => fuzzer.Transactions);
        long live = GC.GetTotalMemory(forceFullCollection: true);
        TestContext.Current.SendDiagnosticMessage(
            "fuzz, replica: {0:n0} frames in {1:n1} s, {2:n0} received, {3:n0} transactions, {4:n1} us CPU each, {5:n0} MiB retained",
            frames, seconds, fuzzers.Sum(static fuzzer => fuzzer.Received), transactions, cpu.TotalMicroseconds / frames, live >> 20);

        // A fuzzer whose frames are all rejected would never reach the write path.
        Assert.InRange((double)transactions / frames, 0.05, 0.9);
        Assert.InRange(live, 0, 256L << 20);
    }

    [Fact]
    public void The_fuzzer_detects_a_lost_reply() => IsFound(static () => new FuzzFixture { LosesReplies = 200 }, "one for each");

    [Fact]
    public void The_fuzzer_detects_a_missing_log_entry() => IsFound(static () => new FuzzFixture { LosesEntries = 200 }, "the log");

    private static void IsFound(Func<FuzzFixture> fixture, string rule)
    {
        FuzzFailure failure = Assert.Throws<FuzzFailure>(() => new ReplicaFuzzer(1, fixture).Run(20_000, TimeSpan.MaxValue));
        Assert.Contains(rule, failure.Rule, StringComparison.Ordinal);
        TestContext.Current.SendDiagnosticMessage("fuzz, planted: {0}", failure.Message);
    }
}
