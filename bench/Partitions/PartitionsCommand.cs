using System.CommandLine;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Partitions;

/// <summary><c>partitions</c>: instances share partitions, while one of them stops gracefully and joins again.</summary>
internal static class PartitionsCommand
{
    private const int TargetPartitions = 1000;
    private const double Megabyte = 1024 * 1024;

    public static Command Create()
    {
        Option<int[]> partitions = Counts("--partitions", "Numbers of partitions.", [TargetPartitions, 10_000], least: 1000);
        Option<int[]> instances = Counts("--instances", "Numbers of instances.", [3, 30], least: 2);
        var guids = new Option<bool>("--guids") { Description = "Name the partitions with GUIDs." };
        var delay = new Option<double>("--delay") { Description = "Milliseconds to add to each of the members' fsyncs.", DefaultValueFactory = _ => 5 };
        Option<string?> beside = SdkBuild.BesideOption();
        Option<bool> jit = CommonOptions.Jit();
        Option<bool> markdown = CommonOptions.Markdown();
        var command = new Command("partitions", "Measure how the partitioner spreads and moves work.")
        {
            partitions, instances, guids, delay, beside, jit, markdown,
        };
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            using FsyncDelay? disk = FsyncDelay.For(TimeSpan.FromMilliseconds(arguments.GetValue(delay)));
            IEnumerable<Workload> workloads =
                from count in arguments.GetValue(partitions)!
                from size in arguments.GetValue(instances)!
                select new Workload(count, size, arguments.GetValue(guids));
            Table table = await CompareAsync(workloads, arguments.GetValue(beside), disk);
            table.Show();
            if (arguments.GetValue(markdown))
                BenchmarkPage.Replace("partitions", $"One run, with {arguments.GetValue(delay)} ms added to each fsync.", table);
        });
        return command;
    }

    private static Option<int[]> Counts(string name, string description, int[] defaults, int least)
    {
        var option = new Option<int[]>(name) { Description = description, AllowMultipleArgumentsPerToken = true, DefaultValueFactory = _ => defaults };
        option.Validators.Add(result =>
        {
            if (result.Tokens.Any(token => int.TryParse(token.Value, provider: null, out int count) && count < least))
                result.AddError($"{name} must be at least {least}.");
        });
        return option;
    }

    private static async Task<Table> CompareAsync(IEnumerable<Workload> workloads, string? release, FsyncDelay? disk)
    {
        var table = new Table(
            "Partitions", "Partitions", "Instances", "SDK", "Spread", "Start, s", "Moves at the start", "Moves in a stop", "Moves in a join",
            "Pause in a stop, s", "Pause in a join, s", "CPU, s", "Resident, MB", "Heap, MB", Table.MetColumn);
        foreach (Workload workload in workloads)
        {
            Result current = await MeasureAsync(workload, [], disk);
            Result? released = release is null ? null : await MeasureAsync(workload, [release], disk);
            bool isEven = current.Start.Shares.Max() - current.Start.Shares.Min() <= 1;
            bool isQuick = current.Stop.LongestPause.TotalSeconds <= 1;
            bool isSmall = released is null || current.ResidentBytes <= 1.5 * released.ResidentBytes;
            Add(workload, "Current", current, isEven && (workload.Partitions > TargetPartitions || (isQuick && isSmall)) ? "yes" : "NO");
            if (released is not null)
                Add(workload, release!, released, "");
        }

        return table;

        void Add(Workload workload, string sdk, Result result, string met) => table.Add(
            $"{workload.Partitions:N0}", $"{workload.Instances}", sdk, $"{result.Start.Shares.Min():N0} to {result.Start.Shares.Max():N0}",
            Table.Rounded(result.Start.Duration.TotalSeconds), $"{result.Start.Moves:N0}", $"{result.Stop.Moves:N0}", $"{result.Join.Moves:N0}",
            Table.Rounded(result.Stop.LongestPause.TotalSeconds), Table.Rounded(result.Join.LongestPause.TotalSeconds),
            Table.Rounded(result.CpuSeconds), Table.Number(result.ResidentBytes / Megabyte), Table.Rounded(result.HeapBytes / Megabyte), met);
    }

    private static async Task<Result> MeasureAsync(Workload workload, string[] release, FsyncDelay? disk)
    {
        // New members, so that no row pays for the cleanup of an earlier one.
        using InitEnsemble ensemble = InitEnsemble.Coordination(disk);
        ensemble.AwaitLeader();
        var log = new WorkLog(workload.Partitions);
        using WorkerProcess staying = Launch(1);
        using WorkerProcess leaving = Launch(1);
        using WorkerProcess others = Launch(workload.Instances - 2);
        WorkerProcess[] all = [staying, leaving, others];

        Rebalance start = await log.MeasureAsync(() => Array.ForEach(all, static process => process.Join()), workload.Instances);
        double cpuBefore = all.Sum(static process => process.Usage.CpuSeconds);
        Rebalance stop = await log.MeasureAsync(leaving.Leave, workload.Instances - 1);
        Rebalance join = await log.MeasureAsync(leaving.Join, workload.Instances);
        double cpu = all.Sum(static process => process.Usage.CpuSeconds) - cpuBefore;
        return new(start, stop, join, cpu, staying.Usage.ResidentBytes, await staying.MeasureHeapAsync());

        WorkerProcess Launch(int instances) => new(
            [ensemble.ConnectionString, Path.Combine(ensemble.Folder, "app"), $"{workload.Partitions}", $"{workload.UsesGuids}", $"{instances}", .. release],
            log);
    }

    private sealed record Workload(int Partitions, int Instances, bool UsesGuids);

    private sealed record Result(Rebalance Start, Rebalance Stop, Rebalance Join, double CpuSeconds, long ResidentBytes, long HeapBytes);
}
