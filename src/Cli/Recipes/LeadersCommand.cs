using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

/// <summary>Lists elections with their leaders and candidates.</summary>
internal sealed class LeadersCommand() : ScanCommand(
    "leaders", "List elections with their leaders and candidates.", "coordination leaders", "coordination leaders /leaders --json")
{
    public override string Remarks =>
        "Curator's LeaderSelector, kazoo's Election and ElectionLayout.Selector use the znodes of a mutex. Use 'coordination locks' for them.";

    protected override string Subject => "elections";

    protected override Listing List(RecipeReport report) => new(
        report.Elections.Select(static election => new
        {
            election.Path,
            Leader = ContenderFormat.Json(election.Holders.First()),
            Candidates = election.Waiters.Select(ContenderFormat.Json),
        }),
        ["Election", "State", .. ContenderFormat.Headers],
        [.. report.Elections.SelectMany(static election => election.Contenders, Row)]);

    private static string?[] Row(LockDescription election, LockContender contender) =>
        [election.Path.Value, contender.IsHolder ? "leader" : "candidate", .. ContenderFormat.Cells(contender)];
}
