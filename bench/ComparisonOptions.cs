using Coordination.Bench.Load;

namespace Coordination.Bench;

/// <summary>The options of the <c>compare</c> command.</summary>
internal sealed record ComparisonOptions
{
    /// <summary>The servers to compare: <c>ours</c>, <c>apache</c> or <c>stub</c>.</summary>
    public required IReadOnlyList<string> Servers { get; init; }

    public required IReadOnlyList<Cell> Cells { get; init; }

    public required int Runs { get; init; }

    /// <summary>The duration of one sample of a cell.</summary>
    public required TimeSpan Duration { get; init; }

    /// <summary>The warm-up time for each workload and server.</summary>
    public required TimeSpan WarmUp { get; init; }

    /// <summary>The command line, which is written to the page with the results.</summary>
    public required string CommandLine { get; init; }

    /// <summary>The section of docs/internals/benchmarks.md that receives the table, or null for none.</summary>
    public required string? MarkdownSection { get; init; }

    /// <summary>Every workload with 1, 10 and 100 sessions. The 1 KiB value is measured only with 10 sessions.</summary>
    public static IReadOnlyList<Cell> Matrix { get; } =
    [
        .. from workload in (Workload[])[Workload.Create, Workload.Set, Workload.Get, Workload.Mixed]
           from size in (int[])[100, 1024]
           from shape in ((int Sessions, int Pipeline)[])[(1, 1), (10, 10), (100, 10)]
           where size == 100 || shape.Sessions == 10
           select new Cell(workload, shape.Sessions, shape.Pipeline, size),
    ];

    /// <summary>The smallest matrix that reveals a regression, for continuous integration.</summary>
    public static IReadOnlyList<Cell> QuickMatrix { get; } =
        [.. Matrix.Where(cell => cell.ValueSize == 100 && cell.Sessions <= 10)];
}
