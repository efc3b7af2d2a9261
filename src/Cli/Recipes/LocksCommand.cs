using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

internal sealed class LocksCommand() : ScanCommand(
    "locks", "List locks and semaphores with their holders and waiters.", "coordination locks", "coordination locks /locks/orders --json")
{
    public override string Remarks =>
        "Locks of Curator and kazoo are listed too. Their LeaderSelector and Election use the znodes of a mutex, so they appear here.";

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
        ["Lock", "Kind", "State", .. ContenderFormat.Headers],
        [.. report.Locks.SelectMany(static found => found.Contenders, Row)]);

    private static string?[] Row(LockDescription found, LockContender contender)
    {
        string kind = found.Kind switch
        {
            RecipeKind.ReaderWriterLock => contender.Mode == LockMode.Shared ? "read" : "write",
            RecipeKind.Semaphore => "semaphore",
            _ => "mutex",
        };
        return [found.Path.Value, kind, contender.IsHolder ? "holder" : "waiter", .. ContenderFormat.Cells(contender)];
    }
}
