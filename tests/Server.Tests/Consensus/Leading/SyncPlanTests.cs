using Coordination.Protocol;
using Coordination.Server.Consensus.Leading;

namespace Coordination.Server.Tests.Consensus.Leading;

public sealed class SyncPlanTests
{
    // The leader's history, as epoch.counter: 1.1-1.9, 2.1-2.6, 4.1-4.8. Entries after 2.4 are in memory, and entries up to 4.6 are
    // committed.
    private static readonly HistoryBounds Bounds = new(Base: Z("2.4"), Target: Z("4.6"), Last: Z("4.8"));

    private static readonly string[] Entries =
    [
        "1.1", "1.2", "1.3", "1.4", "1.5", "1.6", "1.7", "1.8", "1.9",
        "2.1", "2.2", "2.3", "2.4", "2.5", "2.6",
        "4.1", "4.2", "4.3", "4.4", "4.5", "4.6", "4.7", "4.8",
    ];

    [Theory]
    [InlineData("4.6", true, "Diff 4.6")] // up to date
    [InlineData("4.6", false, "Diff 4.6")]
    [InlineData("2.4", true, "Diff 2.4")] // the oldest zxid that memory can serve
    [InlineData("2.5", false, "Diff 2.5")]
    [InlineData("4.1", true, "Diff 4.1")]
    [InlineData("0.0", true, "Snapshot")] // empty, or requesting a snapshot
    [InlineData("0.0", false, "Snapshot")]
    [InlineData("-1.4294967295", true, "Snapshot")] // empty, and may have lost its data
    [InlineData("-1.4294967295", false, "Snapshot")]
    [InlineData("2.3", true, "AskFiles")]
    [InlineData("1.9", false, "AskFiles")]
    [InlineData("1.12", false, "AskFiles")]
    [InlineData("2.9", true, "Truncate 2.6")] // the uncommitted tail of an epoch
    [InlineData("2.9", false, "Snapshot")] // Apache keeps newer snapshots when it truncates
    [InlineData("3.2", true, "Snapshot")] // an epoch that left no entries, so its start is unknown
    [InlineData("3.2", false, "Snapshot")]
    [InlineData("4.0", false, "Diff 2.6")] // Apache's name for the state at the start of an epoch
    [InlineData("3.0", false, "Diff 2.6")]
    [InlineData("4.7", true, "Truncate 4.6")] // ahead of the commit point, so proposed again
    [InlineData("4.7", false, "AwaitCommit")] // Apache cannot handle this COMMIT, and needs no truncation
    [InlineData("4.8", false, "AwaitCommit")]
    [InlineData("4.9", true, "Truncate 4.6")] // never part of this history
    [InlineData("4.9", false, "Snapshot!")]
    [InlineData("5.0", false, "Snapshot!")]
    [InlineData("5.1", true, "Snapshot")]
    [InlineData("5.1", false, "Snapshot!")]
    public void Leader_chooses_DIFF_TRUNC_or_SNAP_from_its_in_memory_history(string learner, bool isCoordination, string expected) =>
        Assert.Equal(expected, Plan(learner, isCoordination, asked: false));

    [Theory]
    [InlineData("1.9", true, "Diff 1.9")]
    [InlineData("1.3", false, "Diff 1.3")]
    [InlineData("1.12", true, "Truncate 1.9")]
    [InlineData("1.12", false, "Snapshot")]
    [InlineData("2.0", false, "Diff 1.9")]
    [InlineData("2.3", false, "Diff 2.3")]
    [InlineData("1.2", false, "Snapshot")] // older than the log files
    [InlineData("1.1", true, "Snapshot")]
    public void Leader_chooses_DIFF_TRUNC_or_SNAP_from_its_log_files_if_its_in_memory_history_is_too_short(
        string learner, bool isCoordination, string expected) =>
        Assert.Equal(expected, Plan(learner, isCoordination, asked: true));

    [Fact]
    public void Empty_learner_of_an_empty_leader_gets_an_empty_diff()
    {
        var empty = new HistoryBounds(Zxid.Zero, Zxid.Zero, Zxid.Zero);
        Assert.Equal(new SyncPlan(SyncMethod.Diff, Zxid.Zero), SyncPlan.Make(Zxid.Zero, isCoordination: false, empty, Zxid.Zero));
    }

    [Fact]
    public void Learner_gets_a_snapshot_if_truncation_would_remove_a_whole_epoch()
    {
        // Epoch 1 has no entries: the leader has only a snapshot at zxid 1.0.
        var bounds = new HistoryBounds(Z("1.0"), Z("1.0"), Z("1.0"));
        Assert.Equal(SyncMethod.Snapshot, SyncPlan.Make(Z("1.3"), isCoordination: true, bounds, Z("1.0")).Method);
    }

    private static string Plan(string learner, bool isCoordination, bool asked)
    {
        Zxid last = Z(learner);
        Zxid floor = Entries.Select(Z).Where(zxid => zxid <= last).LastOrDefault();
        LocatedHistory? files = !asked ? null : new LocatedHistory(floor > Z("1.2") ? floor : null);
        SyncPlan plan = SyncPlan.Make(last, isCoordination, Bounds, last < Bounds.Base ? default : floor, files);
        string from = plan.From == Zxid.Zero ? "" : $" {plan.From.Epoch}.{plan.From.Counter}";
        return $"{plan.Method}{from}{(plan.NeedsEmptyEntry ? "!" : "")}";
    }

    private static Zxid Z(string text)
    {
        string[] parts = text.Split('.');
        return Zxid.Create(int.Parse(parts[0], System.Globalization.CultureInfo.InvariantCulture), uint.Parse(parts[1], System.Globalization.CultureInfo.InvariantCulture));
    }
}
