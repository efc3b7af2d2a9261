using System.CommandLine;
using System.Diagnostics;
using Coordination.Bench.Ensembles;
using Coordination.Bench.Load;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench;

/// <summary>
/// `paired`: compares two builds of the server. Both run at the same time and take turns under load, and each ratio comes from two adjacent
/// samples, so a drift in the machine's speed cancels out.
/// </summary>
internal static class PairedCommand
{
    public static Command Create()
    {
        var before = new Argument<FileInfo>("before") { Description = "The published server to compare against." };
        var after = new Argument<FileInfo>("after") { Description = "The published server to measure." };
        var pairs = new Option<int>("--pairs") { Description = "Pairs of samples per workload.", DefaultValueFactory = _ => 21 };
        var seconds = new Option<double>("--seconds") { Description = "Seconds per sample.", DefaultValueFactory = _ => 0.2 };
        var only = new Option<string>("--only") { Description = "Run only workloads whose names contain this.", DefaultValueFactory = _ => "" };
        var command = new Command("paired", "Compare two builds of the server, standalone and as an ensemble.")
        {
            before.AcceptExistingOnly(), after.AcceptExistingOnly(), pairs, seconds, only,
        };
        command.SetAction(arguments =>
        {
            var table = new Table("After / before (medians of pairs)", ["Workload", "ops/s before", "ops/s ratio", "p50 ratio", "CPU ratio"]);
            string[] programs = [arguments.GetValue(before)!.FullName, arguments.GetValue(after)!.FullName];
            TimeSpan duration = TimeSpan.FromSeconds(arguments.GetValue(seconds));
            void Measure(string name, Func<int, Sample> drive)
            {
                if (name.Contains(arguments.GetValue(only)!, StringComparison.Ordinal))
                    table.Add([name, .. Compare(drive, arguments.GetValue(pairs))]);
            }

            MeasureStandalone(programs, duration, Measure);
            MeasureEnsembles(programs, duration, Measure);
            table.Show();
        });
        return command;
    }

    private static void MeasureStandalone(string[] programs, TimeSpan duration, Action<string, Func<int, Sample>> measure)
    {
        using ServerProcess before = KnownServers.Standalone("before", programs[0]);
        using ServerProcess after = KnownServers.Standalone("after", programs[1]);
        ServerProcess[] servers = [before, after];
        IEnumerable<Cell> cells =
            from workload in (Workload[])[Workload.Create, Workload.Set, Workload.Get, Workload.Mixed]
            from width in (int[])[1, 10]
            select new Cell(workload, width, width, 100);
        foreach (Cell cell in cells)
        {
            string name = $"standalone {cell.Workload.ToString().ToLowerInvariant()} {cell.Sessions}x{cell.Pipeline}";
            measure(name, side => servers[side].Driver.Drive(cell, duration));
        }

        measure("standalone open and close a session", side => servers[side].Churn.Drive(10, duration));
    }

    private static void MeasureEnsembles(string[] programs, TimeSpan duration, Action<string, Func<int, Sample>> measure)
    {
        using EnsembleProcesses before = EnsembleProcesses.Launch("before", file => new ProcessStartInfo(programs[0], [file]));
        using EnsembleProcesses after = EnsembleProcesses.Launch("after", file => new ProcessStartInfo(programs[1], [file]));
        EnsembleProcesses[] ensembles = [before.AwaitAll(), after.AwaitAll()];
        foreach (EnsembleWorkload work in EnsembleWorkloads.Workloads)
            measure($"ensemble {work.Name}", side => work.Drive(ensembles[side], duration));
    }

    /// <summary>Returns the throughput of side 0, and the ratios of side 1 to it for throughput, median latency and CPU time.</summary>
    public static string[] Compare(Func<int, Sample> drive, int count)
    {
        List<(Sample Before, Sample After)> pairs = [];
        for (int i = 0; i < count; i++)
        {
            // Alternate which build runs first, because a sample can leave background work, such as a snapshot, that slows the next one.
            int first = i % 2;
            (Sample a, Sample b) = (drive(first), drive(1 - first));
            pairs.Add(first == 0 ? (a, b) : (b, a));
        }

        string Ratio(Func<Sample, double> metricOf) =>
            Table.Ratio(Trials.MedianOf(pairs.Select(pair => metricOf(pair.After) / metricOf(pair.Before))));
        return
        [
            Table.Number(Trials.MedianOf(pairs.Select(static pair => pair.Before.PerSecond))),
            Ratio(static sample => sample.PerSecond), Ratio(static sample => sample.P50), Ratio(static sample => sample.ServerCpu),
        ];
    }
}
