using System.CommandLine;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Changes;

/// <summary>`changes`: measures how the cost of a change grows with the watched data.</summary>
internal static class ChangesCommand
{
    private const int Growth = 10;
    private const int SinglesPerRun = 20;
    private const double SingleTarget = 2;
    private const double FullTarget = 12;

    public static Command Create()
    {
        Option<int> runs = CommonOptions.Runs(7);
        Option<string[]> only = CommonOptions.Only();
        Option<bool> markdown = CommonOptions.Markdown();
        var command = new Command("changes", "Measure the cost of a change at two sizes.")
        {
            runs, only, markdown,
        };
        runs.Validators.Add(static result =>
        {
            if (result.GetValueOrDefault<int>() < 1)
                result.AddError("--runs must be at least 1.");
        });
        command.SetAction((arguments, _) => RunAsync(
            arguments.GetValue(runs), arguments.GetValue(only)!, arguments.GetValue(markdown)));
        return command;
    }

    private static async Task RunAsync(int runs, string[] only, bool writesPage)
    {
        using ServerProcess server = KnownServers.Coordination(KnownServers.CoordinationName, []);
        var table = new Table(
            "Cost of a change (medians)",
            "Reader", "Change", "Size", "KiB", "KiB at 10x", "Ratio", "ms", "ms at 10x", "Ratio", Table.TargetColumn, Table.MetColumn);
        List<bool> met = [];
        foreach (ChangeReader reader in ChangeReader.All)
        {
            if (only.Length > 0 && !only.Any(word => reader.Name.Contains(word, StringComparison.OrdinalIgnoreCase)))
                continue;

            Console.WriteLine($"Measuring {reader.Name}");
            (SizePair single, SizePair full) = await MeasureAsync($"{server.EndPoint}", reader, runs);
            met.Add(AddRow(table, reader, "single", single, reader.ReadsEverything ? null : SingleTarget, reader.LatencyTarget));
            met.Add(AddRow(table, reader, "full", full, FullTarget, latency: null));
        }

        table.Show();
        int missed = met.Count(static isMet => !isMet);
        Console.WriteLine(ResultTable.Outcome(missed, met.Count));
        if (writesPage)
            BenchmarkPage.Replace("changes", $"Medians of {runs * SinglesPerRun} single changes and {runs} full changes.", table);
    }

    private static async Task<(SizePair Single, SizePair Full)> MeasureAsync(string server, ChangeReader reader, int runs)
    {
        await using var small = new ChangeFixture(server, reader.Kind, reader.Size);
        await using var large = new ChangeFixture(server, reader.Kind, reader.Size * Growth);
        await small.CreateZnodesAsync();
        await large.CreateZnodesAsync();
        await SampleAsync(small, large, runs: 1);
        (SizePair Single, SizePair Full) writer = await SampleAsync(small, large, runs: 1);

        await small.StartAsync(reader);
        await large.StartAsync(reader);
        await SampleAsync(small, large, runs: 1);
        (SizePair single, SizePair full) = await SampleAsync(small, large, runs);
        return (single with { Writer = writer.Single }, full with { Writer = writer.Full });
    }

    // Alternate between the two fixtures, so that JIT compilation and background load affect both equally.
    private static async Task<(SizePair Single, SizePair Full)> SampleAsync(ChangeFixture small, ChangeFixture large, int runs)
    {
        (SizePair single, SizePair full) = (new(), new());
        for (int run = 0; run < runs; run++)
        {
            for (int i = 0; i < SinglesPerRun; i++)
                single.Add(await small.ChangeAsync(1), await large.ChangeAsync(1));
            full.Add(await small.ChangeAsync(small.Size), await large.ChangeAsync(large.Size));
        }

        return (single, full);
    }

    private static bool AddRow(Table table, ChangeReader reader, string change, SizePair costs, double? ratio, TimeSpan? latency)
    {
        double smallBytes = costs.SmallBytes.Median - costs.Writer!.SmallBytes.Median;
        double largeBytes = costs.LargeBytes.Median - costs.Writer.LargeBytes.Median;
        (double smallTime, double largeTime) = (costs.SmallTime.Median, costs.LargeTime.Median);
        bool isMet = (ratio is null || Math.Max(largeBytes / smallBytes, largeTime / smallTime) <= ratio)
            && (latency is null || largeTime < latency.Value.TotalMilliseconds);
        string?[] targets = [ratio is null ? null : Table.Ratio(ratio.Value), latency is null ? null : $"{latency.Value.TotalMilliseconds} ms"];
        table.Add(
            reader.Name, change, Table.Number(reader.Size),
            Table.Number(smallBytes / 1024), Table.Number(largeBytes / 1024), Table.Ratio(largeBytes / smallBytes),
            Table.Number(smallTime), Table.Number(largeTime), Table.Ratio(largeTime / smallTime),
            string.Join(", ", targets.OfType<string>()), isMet ? "yes" : "NO");
        return isMet;
    }

    /// <summary>The samples of one kind of change in the small and the large fixture.</summary>
    private sealed record SizePair
    {
        public Trials SmallBytes { get; } = new();

        public Trials LargeBytes { get; } = new();

        public Trials SmallTime { get; } = new();

        public Trials LargeTime { get; } = new();

        /// <summary>The baseline: the cost of writing the same changes while no reader is watching.</summary>
        public SizePair? Writer { get; init; }

        public void Add(ChangeCost small, ChangeCost large)
        {
            SmallBytes.Add(small.Bytes);
            LargeBytes.Add(large.Bytes);
            SmallTime.Add(small.Time.TotalMilliseconds);
            LargeTime.Add(large.Time.TotalMilliseconds);
        }
    }
}
