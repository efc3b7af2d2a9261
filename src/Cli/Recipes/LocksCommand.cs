using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

internal sealed class LocksCommand() : ScanCommand(
    "locks", "List locks and semaphores with their holders and waiters.", "coordination locks", "coordination locks /locks/orders --json")
{
    public override string Remarks => """
        Locks of Curator and kazoo are listed too. Their LeaderSelector and Election use the znodes of a mutex, so they appear here.
        The time since a holder queued includes its wait. To remove a holder that is stuck, use 'coordination break-lock'.
        """;

    protected override string Subject => "locks are held";

    protected override Listing List(Invocation call, RecipeReport report)
    {
        foreach (string deadlock in DeadlockFindings.Of(report.Locks, DateTimeOffset.UtcNow))
            call.Output.Warning($"{deadlock} See 'A lock is stuck' in docs/recipes/locks.md.");
        foreach (Finding overdue in report.Locks.Select(LockFindings.CheckLimit).OfType<Finding>())
            call.Output.Warning($"{overdue.Subject}: {overdue.Message}");
        return ListingOf(report);
    }

    private static Listing ListingOf(RecipeReport report) => new(
        report.Locks.Select(static found => new
        {
            found.Path,
            found.Kind,
            found.Naming,
            Holders = found.Holders.Select(ContenderFormat.Json),
            Waiters = found.Waiters.Select(ContenderFormat.Json),
        }),
        ["Lock", "Kind", "State", .. ContenderFormat.Headers[..^2], "Application", "Work", "Trace", "Release", .. ContenderFormat.Headers[^2..]],
        [.. report.Locks.SelectMany(static found => found.Contenders, Row)])
    {
        ForTerminal = report.Locks.SelectMany(Lines),
    };

    /// <summary>Cells that can be empty or contain spaces are in the middle, because scripts count the others from either end.</summary>
    private static string?[] Row(LockDescription found, LockContender contender)
    {
        string?[] cells = ContenderFormat.Cells(contender);
        return
        [
            found.Path.Value, KindOf(found, contender), StateOf(contender), .. cells[..^2],
            contender.Application, contender.Work?.ToString(), contender.TraceId, contender.IsReleaseRequested ? "requested" : null,
            .. cells[^2..],
        ];
    }

    /// <summary>Uses no table, because its columns would break the path, the token and the trace ID, which the user must copy.</summary>
    private static IEnumerable<string> Lines(LockDescription found) =>
    [
        found.Path.Value,
        .. found.Contenders.SelectMany(contender => ContenderFormat.Lines(contender)
            .Select((line, index) => index == 0 ? $"  {StateOf(contender)} ({KindOf(found, contender)}): {line}" : $"    {line}")),
    ];

    private static string StateOf(LockContender contender) => contender.IsHolder ? "holder" : "waiter";

    private static string KindOf(LockDescription found, LockContender contender) => found.Kind switch
    {
        RecipeKind.ReaderWriterLock => contender.Mode == LockMode.Shared ? "read" : "write",
        RecipeKind.Semaphore => "semaphore",
        _ => "mutex",
    };
}
