using System.CommandLine;
using System.Diagnostics;
using Coordination.Bench.Footprint;
using Coordination.Bench.Load;
using Coordination.Bench.Native;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Ensembles;

/// <summary>
/// `catchup`: restarts a follower that has missed more transactions than the leader keeps in memory, while a client writes at a fixed rate.
/// The target is to resume serving no later than an Apache follower does.
/// </summary>
internal static class CatchUpCommand
{
    private const string Key = "/value";
    private const int Znodes = 200_000;
    private const int EarlierBytes = 140_000_000;
    private const int MaxEarlierWrites = 14_000;
    private const int MissedBytes = 11_000_000;

    private static readonly (int ValueSize, int PerSecond)[] Loads =
        [(100, 500), (1000, 500), (10_000, 60), (100_000, 30), (1_000_000, 10)];

    public static Command Create()
    {
        Option<int> runs = CommonOptions.Runs(3);
        var skipApache = new Option<bool>("--only-ours") { Description = "Skip Apache ZooKeeper." };
        (Option<bool> jit, Option<bool> markdown) = (CommonOptions.Jit(), CommonOptions.Markdown());
        var command = new Command("catchup", "Measure how fast a restarted follower catches up.") { runs, skipApache, jit, markdown };
        command.SetAction(arguments =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            Run(arguments.GetValue(runs), KnownServers.ApacheIsInstalled && !arguments.GetValue(skipApache), arguments.GetValue(markdown));
        });
        return command;
    }

    private static void Run(int runs, bool withApache, bool writesPage)
    {
        Outcome[] coordination = Measure(KnownServers.CoordinationEnsemble(), runs);
        Outcome[]? apache = withApache ? Measure(KnownServers.ApacheEnsemble(), runs) : null;
        var table = new Table(
            "Follower restart under load", "Value (B)", "Writes/s", "Server", "Time to serve (s)", "Read by the leader (MB)",
            "Slowest write (ms)", Table.TargetColumn, Table.MetColumn);
        int missed = 0;
        for (int i = 0; i < Loads.Length; i++)
        {
            if (apache is null)
            {
                AddRow(table, i, KnownServers.CoordinationName, coordination[i]);
                continue;
            }

            bool isMet = coordination[i].Seconds.Median <= apache[i].Seconds.Median;
            missed += isMet ? 0 : 1;
            AddRow(table, i, KnownServers.CoordinationName, coordination[i], "≤ Apache", isMet ? "yes" : "NO");
            AddRow(table, i, KnownServers.ApacheName, apache[i]);
        }

        table.Show();
        if (withApache)
            Console.WriteLine(ResultTable.Outcome(missed, Loads.Length));
        if (writesPage)
            BenchmarkPage.Replace("catchup", $"Runs: {runs}. The slowest write is a maximum; other values are medians.", table);
    }

    private static void AddRow(Table table, int load, string server, Outcome outcome, string target = "", string met = "") => table.Add(
        Table.Number(Loads[load].ValueSize), Table.Number(Loads[load].PerSecond), server, Table.Number(outcome.Seconds.Median),
        Table.Number(outcome.MegabytesRead.Median), Table.Number(outcome.WriteMilliseconds.Maximum), target, met);

    private static Outcome[] Measure(EnsembleProcesses launched, int runs)
    {
        using EnsembleProcesses ensemble = launched;
        ServerProcess leader = ensemble.AwaitAll().Leader();
        DataLoader.OneParent(leader.EndPoint, Znodes);
        using (ControlConnection control = ControlConnection.Open(leader.EndPoint))
            control.Put(Key, []);
        return [.. Loads.Select(load =>
        {
            Outcome outcome = new(new Trials(), new Trials(), new Trials());
            for (int run = 0; run < runs; run++)
                Restart(ensemble, new byte[load.ValueSize], load.PerSecond, outcome);
            Console.Error.WriteLine($"{ensemble.Name}, {load.ValueSize} B: serving after {Table.Number(outcome.Seconds.Median)} s");
            return outcome;
        })];
    }

    private static void Restart(EnsembleProcesses ensemble, byte[] value, int perSecond, Outcome outcome)
    {
        ServerProcess leader = ensemble.Leader();
        ServerProcess follower = ensemble.Servers.First(server => server != leader);
        Write(leader, value, Math.Min(MaxEarlierWrites, EarlierBytes / value.Length));
        ensemble.Target.Settle();
        follower.Stop();
        Write(leader, value, MissedBytes / value.Length);

        using var session = new BulkSession(leader.EndPoint);
        long readBefore = ProcessUsage.BytesReadBy(leader.Id);
        long startedAt = Stopwatch.GetTimestamp();
        follower.Relaunch();
        using ManualResetEventSlim served = new();
        void AwaitFollower()
        {
            try
            {
                follower.AwaitSession();
                outcome.Seconds.Add(Stopwatch.GetElapsedTime(startedAt).TotalSeconds);
            }
            finally
            {
                served.Set();
            }
        }

        void KeepWriting()
        {
            for (long count = 1; !served.IsSet; count++)
            {
                long sentAt = Stopwatch.GetTimestamp();
                session.Set(Key, value);
                session.Finish();
                outcome.WriteMilliseconds.Add(Stopwatch.GetElapsedTime(sentAt).TotalMilliseconds);
                if (TimeSpan.FromSeconds((double)count / perSecond) - Stopwatch.GetElapsedTime(startedAt) is { Ticks: > 0 } early)
                    Thread.Sleep(early);
            }
        }

        Parallel.Invoke(KeepWriting, AwaitFollower);
        outcome.MegabytesRead.Add((ProcessUsage.BytesReadBy(leader.Id) - readBefore) / 1e6);
        ensemble.AwaitFollower(follower);
    }

    private static void Write(ServerProcess leader, byte[] value, int count)
    {
        using var session = new BulkSession(leader.EndPoint);
        for (int i = 0; i < count; i++)
            session.Set(Key, value);
        session.Finish();
    }

    private sealed record Outcome(Trials Seconds, Trials MegabytesRead, Trials WriteMilliseconds);
}
