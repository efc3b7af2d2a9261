using System.Diagnostics;
using Coordination.Bench.Load;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Ensembles;

/// <summary>What a lagging follower is missing.</summary>
internal enum LagKind
{
    /// <summary>The follower missed writes while it was down, and receives them from the log.</summary>
    Entries,

    /// <summary>The follower has lost its data, and receives a snapshot.</summary>
    Everything,
}

/// <summary>The result of one follower's catch-up.</summary>
/// <param name="UntilServing">The time from the start of its process until it granted a session.</param>
/// <param name="Before">The write latency at the leader while the follower was down.</param>
/// <param name="During">The write latency at the leader during the catch-up.</param>
/// <param name="SentAs">The type of synchronization that the leader logged, or empty if it logged none.</param>
internal sealed record CatchUpOutcome(TimeSpan UntilServing, LatencyHistogram Before, LatencyHistogram During, string SentAs);

/// <summary>Restarts a follower that is far behind, while a client of the leader writes sequentially.</summary>
internal static class CatchUp
{
    private const string SyncedWord = "LearnerSynced";
    private const int Writers = 10;
    private const int ValueSize = 10;
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(100);

    /// <param name="ensemble">The ensemble. All its servers are serving before and after the call.</param>
    /// <param name="kind">What the follower lacks.</param>
    /// <param name="transactions">The number of writes while the follower is down, for <see cref="LagKind.Entries"/>.</param>
    /// <param name="usual">How long the baseline is measured before the follower restarts.</param>
    public static CatchUpOutcome Measure(EnsembleProcesses ensemble, LagKind kind, int transactions, TimeSpan usual)
    {
        ServerProcess leader = ensemble.Leader();
        ServerProcess follower = ensemble.Servers.First(server => server != leader);
        follower.Stop();
        if (kind == LagKind.Everything)
            Directory.Delete(follower.DataFiles, recursive: true);
        else
            Write(ensemble.Servers.Where(server => server != follower), transactions);

        var target = new LoadTarget(leader.EndPoint, leader.Id);
        new LoadDriver(target).Prepare(1, ValueSize);
        using LoadSession session = LoadSession.Open(leader.EndPoint, new RequestFrames(0, ValueSize, "/bench/c"), pipeline: 1);
        var cell = new Cell(Workload.Set, 1, 1, ValueSize);
        LatencyHistogram before = new();
        LatencyHistogram during = new();
        LoadDriver.Run([session], cell, usual, long.MaxValue, before);

        long startedAt = Stopwatch.GetTimestamp();
        follower.Relaunch();
        TimeSpan untilServing = default;
        Thread waiting = new(() =>
        {
            follower.AwaitSession();
            untilServing = Stopwatch.GetElapsedTime(startedAt);
        });
        waiting.Start();
        while (!waiting.Join(TimeSpan.Zero))
            LoadDriver.Run([session], cell, Slice, long.MaxValue, during);
        ensemble.AwaitFollower(follower);
        return new CatchUpOutcome(untilServing, before, during, SentAs(leader));
    }

    private static void Write(IEnumerable<ServerProcess> servers, int transactions)
    {
        ServerProcess[] present = [.. servers];
        var target = new LoadTarget([.. present.Select(static server => server.EndPoint)], [.. present.Select(static server => server.Id)]);
        _ = new LoadDriver(target).DriveCount(new Cell(Workload.Set, Writers, 100, ValueSize), transactions);
    }

    /// <summary>Parses a Coordination log line such as "LearnerSynced (server 2): Diff from 0x100000001".</summary>
    private static string SentAs(ServerProcess leader)
    {
        string? last = leader.Output().LastOrDefault(static line => line.Contains(SyncedWord, StringComparison.Ordinal));
        return last is null ? "" : last[(last.IndexOf("): ", StringComparison.Ordinal) + 3)..].Split(' ')[0];
    }
}
