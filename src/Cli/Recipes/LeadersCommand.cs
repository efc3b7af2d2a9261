using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

internal sealed class LeadersCommand() : ScanCommand(
    "leaders", "List elections with their leaders and candidates.", "coordination leaders", "coordination leaders /leaders --json")
{
    private const string ElectionsPath = "/leaders";

    public override string Remarks => $"""
        Curator's LeaderSelector, kazoo's Election and ElectionLayout.Selector use the znodes of a mutex. They are listed only if they
        are at or under {ElectionsPath}. Use 'coordination locks' for the others.
        """;

    protected override string Subject => "elections";

    protected override Listing List(RecipeReport report)
    {
        LockDescription[] elections =
        [
            .. report.Locks.Where(static found => found.Kind == RecipeKind.Mutex && found.Path.IsAtOrBelow(ElectionsPath))
                .Concat(report.Elections)
                .OrderBy(static election => election.Path),
        ];
        return new(
            elections.Select(static election => new
            {
                election.Path,
                Leader = ContenderFormat.Json(election.Holders.First()),
                Candidates = election.Waiters.Select(ContenderFormat.Json),
            }),
            ["Election", "State", .. ContenderFormat.Headers],
            [.. elections.SelectMany(static election => election.Contenders, Row)]);
    }

    private static string?[] Row(LockDescription election, LockContender contender) =>
        [election.Path.Value, contender.IsHolder ? "leader" : "candidate", .. ContenderFormat.Cells(contender)];
}
