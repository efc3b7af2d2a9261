using System.CommandLine;
using Coordination.Bench.Ensembles;
using Coordination.Bench.Load;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Etcd;

/// <summary>`etcd`: compares a three-server ensemble with a three-member etcd cluster. The results have no performance targets.</summary>
internal static class EtcdCommand
{
    private const int Watchers = 1000;
    private const int Rounds = 10;

    public static Command Create()
    {
        (Option<int> runs, Option<double> seconds) = (CommonOptions.Runs(5), CommonOptions.Seconds(1));
        (Option<bool> jit, Option<bool> markdown) = (CommonOptions.Jit(), CommonOptions.Markdown());
        var command = new Command("etcd", "Compare a three-server ensemble with etcd.") { runs, seconds, jit, markdown };
        command.SetAction(arguments =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            using EnsembleProcesses ensemble = KnownServers.CoordinationEnsemble();
            using var cluster = new EtcdCluster(EnsembleProcesses.Size);
            var table = new Table(
                "Three members (medians)", "Workload", "Metric", KnownServers.CoordinationName, $"etcd {cluster.Version}", "Ratio", "Generator CPU")
            {
                ConsoleOnly = [KnownServers.CoordinationName, $"etcd {cluster.Version}", "Generator CPU"],
            };
            AddLoadRows(table, ensemble.AwaitAll(), cluster, arguments.GetValue(runs), TimeSpan.FromSeconds(arguments.GetValue(seconds)));
            AddFailoverRows(table, ensemble, new EtcdLoad(cluster), arguments.GetValue(runs));
            table.Show();
            if (arguments.GetValue(markdown))
                BenchmarkPage.Replace("etcd", $"Medians of {arguments.GetValue(runs)} runs of {arguments.GetValue(seconds)} s.", table);
        });
        return command;
    }

    private static void AddLoadRows(Table table, EnsembleProcesses ensemble, EtcdCluster cluster, int runs, TimeSpan duration)
    {
        void Add(string name, bool isLatency, params Func<TimeSpan, Sample>[] sides)
        {
            Console.Error.WriteLine(name);
            Samples[] samples = Samples.Alternate(runs, duration, duration, sides);
            double[] results = [.. samples.Select(side => isLatency ? side.P50 : side.PerSecond)];
            table.Add(
                name, isLatency ? "p50 µs" : "operations/s", Table.Number(results[0]), Table.Number(results[1]),
                Table.Ratio(results[0] / results[1]), string.Join(" / ", samples.Select(static side => Table.Percent(side.GeneratorLoad))));
        }

        var etcd = new EtcdLoad(cluster);
        (string Name, Workload Workload)[] workloads =
            [("write", Workload.Set), ("linearizable read", Workload.SyncedGet), ("local read", Workload.Get)];
        foreach ((string name, Workload workload) in workloads)
        {
            foreach (int width in (int[])[10, 1])
            {
                Cell cell = new(workload, width, width, 100);
                Add($"{name} {width}x{width}", width == 1, time => new LoadDriver(ensemble.Target).Drive(cell, time), time => etcd.Drive(cell, time));
            }
        }

        Add("one change seen by 1,000 watchers", isLatency: true, _ => FanOut(ensemble.Leader()), _ => etcd.FanOut(Watchers, Rounds));
        Add(
            "lock, uncontended",
            isLatency: false,
            time => new LockContest(TargetOf(ensemble.Leader())).Drive(1, time),
            time => etcd.Lock(TargetOf(cluster.Leader()), 1, time));
        Add("lock, 10 contenders", isLatency: false, time => new LockContest(ensemble.Target).Drive(10, time), time => etcd.Lock(cluster.Target, 10, time));
    }

    private static void AddFailoverRows(Table table, EnsembleProcesses ensemble, EtcdLoad etcd, int runs)
    {
        foreach ((LossKind kind, string name) in new[] { (LossKind.Killed, EnsembleRun.KillWork), (LossKind.Stopped, EnsembleRun.StopWork) })
        {
            Console.Error.WriteLine(name);
            double own = Trials.MedianOf(Enumerable.Range(0, runs).Select(_ => LeaderLoss.Measure(ensemble, kind).TotalMilliseconds));
            double other = Trials.MedianOf(Enumerable.Range(0, runs).Select(_ => etcd.LoseLeader(kind).TotalMilliseconds));
            table.Add(name, "ms", Table.Number(own), Table.Number(other), Table.Ratio(own / other), "");
        }
    }

    private static LoadTarget TargetOf(ServerProcess server) => new(server.EndPoint, server.Id);

    private static Sample FanOut(ServerProcess server)
    {
        using var watchers = new WatchFanOut(server.EndPoint, server.Id);
        return watchers.Drive(Watchers, Rounds);
    }
}
