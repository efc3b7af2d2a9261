using System.Diagnostics;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Ensembles;

internal enum LossKind
{
    /// <summary>The process is killed, and the operating system closes its connections.</summary>
    Killed,

    /// <summary>The process is paused. Its connections stay open, so only a timeout detects the loss.</summary>
    Stopped,
}

/// <summary>Measures the time from losing the leader until a write sent to another server after that moment succeeds.</summary>
internal static class LeaderLoss
{
    private static readonly TimeSpan Before = TimeSpan.FromMilliseconds(300);

    /// <summary>Kills or pauses the leader once, measures the failover, and brings the server back before it returns.</summary>
    public static TimeSpan Measure(EnsembleProcesses ensemble, LossKind kind)
    {
        ServerProcess leader = ensemble.Leader();
        var record = new WriteRecord();
        List<PersistentWriter> writers = [];
        try
        {
            foreach (ServerProcess server in ensemble.Servers.Where(server => server != leader))
                writers.Add(new PersistentWriter(server.EndPoint, record));
            _ = record.FirstAfter(Stopwatch.GetTimestamp());
            Thread.Sleep(Before);

            // The old leader may still commit a write that is sent before the signal arrives, so only later writes count.
            long moment = Stopwatch.GetTimestamp();
            if (kind == LossKind.Killed)
                leader.Kill();
            else
                leader.Pause();
            long signalled = Stopwatch.GetTimestamp();
            return record.FirstAfter(signalled) + Stopwatch.GetElapsedTime(moment, signalled);
        }
        finally
        {
            foreach (PersistentWriter writer in writers)
                writer.Dispose();
            if (kind == LossKind.Killed)
                leader.Relaunch();
            else
                leader.Resume();
            ensemble.AwaitFollower(leader);
        }
    }
}

/// <summary>Measures the time from starting three servers on empty directories until one of them completes a write.</summary>
internal static class EnsembleStart
{
    public static (string Name, TimeSpan Time) Measure(Func<EnsembleProcesses> launch)
    {
        long moment = Stopwatch.GetTimestamp();
        using EnsembleProcesses ensemble = launch();
        var record = new WriteRecord();
        List<PersistentWriter> writers = [.. ensemble.EndPoints.Select(endPoint => new PersistentWriter(endPoint, record))];
        try
        {
            return (ensemble.Name, record.FirstAfter(moment));
        }
        finally
        {
            foreach (PersistentWriter writer in writers)
                writer.Dispose();
        }
    }
}
