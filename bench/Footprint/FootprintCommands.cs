using System.CommandLine;
using Coordination.Bench.Bars;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Footprint;

/// <summary>`memory` and `start`: the workloads that need a fresh server for each run.</summary>
internal static class FootprintCommands
{
    private const int NotMet = 1;

    public static Command Memory(string[] typed)
    {
        var few = new Option<bool>("--few") { Description = "Run a small smoke test. The results are not meaningful." };
        var markdown = new Option<bool>("--markdown") { Description = "Also write the results to docs/internals/benchmarks.md." };
        var runs = new Option<int>("--runs") { Description = "Number of runs. The median is reported.", DefaultValueFactory = _ => 5 };
        var command = new Command("memory", "Compare memory per znode, watch and connection with Apache ZooKeeper.")
        {
            few, markdown, runs,
        };
        command.SetAction(arguments => Report(
            "memory",
            () => arguments.GetValue(few) ? MemoryRows(FootprintSize.Few, 1) : MemoryRows(FootprintSize.Full, arguments.GetValue(runs)),
            arguments.GetValue(markdown),
            typed));
        return command;
    }

    public static Command Start(string[] typed)
    {
        var few = new Option<bool>("--few") { Description = "Run a small smoke test. The results are not meaningful." };
        var markdown = new Option<bool>("--markdown") { Description = "Also write the results to docs/internals/benchmarks.md." };
        var runs = new Option<int>("--runs") { Description = "Number of runs. The median is reported.", DefaultValueFactory = _ => 5 };
        var command = new Command("start", "Compare startup time with Apache ZooKeeper.") { few, markdown, runs };
        command.SetAction(arguments => Report(
            "start",
            () => arguments.GetValue(few) ? StartRows(FootprintSize.Few, 1) : StartRows(FootprintSize.Full, arguments.GetValue(runs)),
            arguments.GetValue(markdown),
            typed));
        return command;
    }

    /// <summary>Measures the memory rows.</summary>
    public static IReadOnlyList<BarRow> MemoryRows(FootprintSize size, int runs) => new MemoryRun(size, runs).Measure();

    /// <summary>Measures the startup rows.</summary>
    public static IReadOnlyList<BarRow> StartRows(FootprintSize size, int runs) => new StartRun(size.Znodes, runs).Measure();

    private static int Report(string section, Func<IReadOnlyList<BarRow>> measure, bool writesPage, string[] typed)
    {
        KnownServers.UsePublished();
        IReadOnlyList<BarRow> rows = measure();
        Table table = BarTable.Of(rows);
        table.Show();
        if (writesPage)
            BenchmarkPage.Replace(KnownServers.RepositoryRoot(), section, Explain(table, typed));
        return rows.All(static row => row.IsMet) ? 0 : NotMet;
    }

    private static string Explain(Table table, string[] typed) =>
        BenchmarkPage.Section(string.Join(' ', typed), $"Server build: {KnownServers.Build}. All values are medians.", table);
}
