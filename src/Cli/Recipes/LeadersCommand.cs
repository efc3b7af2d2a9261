using System.CommandLine;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

internal sealed class LeadersCommand : ScanCommand
{
    private readonly Option<bool> _failing = new("--failing")
    {
        Description = "List only the instances on which an elected service keeps failing.",
        Arity = ArgumentArity.Zero,
    };

    public LeadersCommand()
        : base("leaders", "List elections with their leaders, candidates and failures.", "coordination leaders", "coordination leaders /leaders --json") =>
        Add(_failing);

    public override string Remarks => $"""
        Curator's LeaderSelector, kazoo's Election and ElectionLayout.Selector use the znodes of a mutex. They are listed only if they
        are at or under {ElectionRecognition.DefaultPath}, in any chroot. Use 'coordination locks' for the others.
        With --json, an election is listed only while it has a leader. To get all failures as JSON, add --failing.
        """;

    protected override string Subject => "elections";

    protected override bool NeedsWork => true;

    protected override Listing List(Invocation call, RecipeReport report)
    {
        FailureReport[] failures = [.. report.Work.Failures.Where(static failure => failure.IsElection)];
        string[] text = [.. failures.GroupBy(static failure => failure.Path).SelectMany(Lines)];
        if (call.Get(_failing))
            return new(failures.Select(Json), [], []) { Text = text is [] ? ["Found no elected service that keeps failing."] : text };
        if (call.Json && failures.Length > 0)
            call.Output.Warning(string.Join('\n', text));

        LockDescription[] elections =
            [.. report.Locks.Concat(report.Elections).Where(ElectionRecognition.Default.IsElection).OrderBy(static election => election.Path)];
        return new(
            elections.Select(election => new
            {
                election.Path,
                Leader = ContenderFormat.Json(election.Holders.First()),
                Candidates = election.Waiters.Select(ContenderFormat.Json),
                Failures = failures.Where(failure => failure.Path == election.Path).Select(Json),
            }),
            ["Election", "State", .. ContenderFormat.Headers],
            [.. elections.SelectMany(static election => election.Contenders, Row)])
        {
            Text = text,
            ForTerminal = elections.SelectMany(Lines),
        };
    }

    private static object Json(FailureReport report) =>
        new { report.Path, report.Instance, report.Failures[0].ExceptionType, Since = Formats.Time(report.Failures[0].Since) };

    private static IEnumerable<string> Lines(IGrouping<ZnodePath, FailureReport> reports) =>
    [
        $"{reports.Key} keeps failing",
        .. reports.SelectMany(static report => (string[])
            [$"  on {report.Instance} since {Formats.Time(report.Failures[0].Since)}", $"    {report.Failures[0].ExceptionType}"]),
    ];

    private static IEnumerable<string> Lines(LockDescription election) =>
    [
        election.Path.Value,
        .. election.Contenders.SelectMany(static contender => ContenderFormat.Lines(contender)
            .Select((line, index) => index == 0 ? $"  {StateOf(contender)}: {line}" : $"    {line}")),
    ];

    private static string StateOf(LockContender contender) => contender.IsHolder ? "leader" : "candidate";

    private static string?[] Row(LockDescription election, LockContender contender) =>
        [election.Path.Value, StateOf(contender), .. ContenderFormat.Cells(contender)];
}
