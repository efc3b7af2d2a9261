using Coordination.Recipes;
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

    protected override Listing List(RecipeReport report) => new(
        report.Locks.Select(static found => new
        {
            found.Path,
            found.Kind,
            found.Naming,
            Holders = found.Holders.Select(ContenderFormat.Json),
            Waiters = found.Waiters.Select(ContenderFormat.Json),
        }),
        ["Lock", "Kind", "State", .. ContenderFormat.Headers, "Application", "Work", "Trace"],
        [.. report.Locks.SelectMany(static found => found.Contenders, Row)])
    {
        ForTerminal = (
            ["Lock", "Kind", "State", "Client", "Since queued", "Fencing token"],
            [.. report.Locks.SelectMany(static found => found.Contenders.SelectMany(contender => NarrowRows(found, contender)))]),
    };

    private static string?[] Row(LockDescription found, LockContender contender) =>
        [.. Position(found, contender), .. ContenderFormat.Cells(contender), contender.Application, contender.Work?.ToString(), contender.TraceId];

    /// <summary>Uses several rows for one contender, because a terminal would wrap the token and the trace ID in one wide row.</summary>
    private static IEnumerable<string?[]> NarrowRows(LockDescription found, LockContender contender)
    {
        if (contender.FencingToken == 0)
            return [[.. Position(found, contender), "(no permission)", null, null]];

        string[] owner = [.. ContenderFormat.Owner(contender)];
        return
        [
            [.. Position(found, contender), owner[0], ContenderFormat.SinceQueued(contender), ContenderFormat.Token(contender.FencingToken)],
            .. owner.Skip(1).Select(static string?[] (line) => [null, null, null, line, null, null]),
        ];
    }

    private static string[] Position(LockDescription found, LockContender contender)
    {
        string kind = found.Kind switch
        {
            RecipeKind.ReaderWriterLock => contender.Mode == LockMode.Shared ? "read" : "write",
            RecipeKind.Semaphore => "semaphore",
            _ => "mutex",
        };
        string state = contender.IsHolder ? "holder" : "waiter";
        return [found.Path.Value, kind, contender.IsReleaseRequested ? $"{state} (asked to release)" : state];
    }
}
