using System.Collections.Immutable;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Runs the rule and the assignor in steps of one second. Work that throws does so with the default backoff.</summary>
public sealed class StandbyRuleTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly Dictionary<string, Member> _members = new(StringComparer.Ordinal);
    private PartitionGroupView _view = new([], PartitionAssignment.None, Version: 1);
    private Func<string, string, bool> _throws = static (_, _) => false;
    private int _largestShare;
    private int _moves;

    [Fact]
    public void A_failing_member_gives_up_its_share_within_30_s_and_is_tried_again_after_five_minutes()
    {
        Start(40, "a", "b", "c");
        _throws = static (member, _) => member == "d";
        Join("d", 40);

        Run(30);
        Assert.Equal([14, 13, 13, 0], Shares());
        Assert.Equal(new(IsFailing: true, StandsBy: true), _view.Notes["d"]);

        int moves = _moves;
        Run(270);
        Assert.Equal(moves, _moves);

        _throws = static (_, _) => false;
        Run(60);
        Assert.Equal([10, 10, 10, 10], Shares());
        Assert.Empty(_view.Notes);
    }

    [Theory]
    [InlineData("b")]
    [InlineData("later")]
    public void A_standby_for_failures_ends_when_a_working_member_leaves_and_begins_again_if_the_member_still_fails(string leaver)
    {
        Start(36, "a", "b", "c");
        _throws = static (member, _) => member == "c";
        Run(30);
        Join("later", 36);
        Run(20);
        Assert.Equal([12, 12, 0, 12], Shares());

        _members.Remove(leaver);
        Run(1);
        Assert.Equal([12, 12, 12], Shares());

        Run(10);
        Assert.Equal([0, 18, 18], Shares().Order());
        int moves = _moves;
        Run(280);
        Assert.Equal(moves, _moves);
    }

    [Fact]
    public void A_standby_for_failures_continues_when_a_member_that_stands_by_leaves()
    {
        Start(36, "a", "b", "c");
        _throws = static (member, _) => member == "c";
        _members["a"].SeesCrashLoop = true;
        Run(30);
        int moves = _moves;
        Join("new", 36);
        Run(5);

        _members.Remove("new");
        Run(30);

        Assert.Equal([18, 18, 0], Shares());
        Assert.Equal(moves, _moves);
    }

    [Theory]
    [InlineData(2, 0)]
    [InlineData(2, 6)]
    [InlineData(4, 0)]
    [InlineData(4, 1)]
    [InlineData(4, 6)]
    [InlineData(4, 20)]
    public void A_fault_of_all_members_gives_none_more_than_if_one_had_stopped(int count, int lag)
    {
        string[] ids = [.. "abcd"[..count].Select(static id => $"{id}")];
        Start(40, ids);
        HashSet<string> affected = new(StringComparer.Ordinal);
        _throws = (member, _) => affected.Contains(member);

        foreach (string id in ids)
        {
            affected.Add(id);
            Run(lag);
        }

        Run(120);
        int moves = _moves;
        Run(900);
        affected.Clear();
        Run(90);

        Assert.Equal(moves, _moves);
        Assert.InRange(_largestShare, 0, (40 + count - 2) / (count - 1));
        Assert.All(Shares(), share => Assert.Equal(40 / count, share));
        Assert.Empty(_view.Notes);
    }

    [Fact]
    public void A_short_fault_that_all_members_notice_moves_nothing()
    {
        Start(40, "a", "b", "c", "d");
        _throws = static (_, _) => true;
        Run(8);
        _throws = static (_, _) => false;
        Run(120);

        Assert.Equal(0, _moves);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(4)]
    public void A_broken_partition_that_is_a_members_only_one_moves_rarely_and_displaces_no_other(int partitions)
    {
        Start(partitions, "a", "b", "c", "d");
        Dictionary<string, string> healthy = Owners().Where(static owner => owner.Key != "p0").ToDictionary(StringComparer.Ordinal);
        _throws = static (_, partition) => partition == "p0";

        for (int second = 0; second < 3600; second++)
        {
            Run(1);
            Assert.All(healthy, owner => Assert.Equal(owner.Value, Owners()[owner.Key]));
        }

        // The partition moves out and back once in five minutes.
        Assert.InRange(_moves, 1, 2 * 12);
    }

    [Theory]
    [InlineData(4)]
    [InlineData(40)]
    public void A_member_resumes_at_once_if_its_partitions_fail_on_their_new_owners_too(int partitions)
    {
        Start(partitions, "a", "b", "c", "d");
        HashSet<string> broken = [.. _view.Assignment!.PartitionsOf("d")];
        _throws = (_, partition) => broken.Contains(partition);

        Run(20);

        Assert.Equal(2 * broken.Count, _moves);
        Assert.All(Shares(), share => Assert.Equal(partitions / 4, share));
    }

    [Fact]
    public void A_failing_member_keeps_standing_by_if_only_one_of_its_partitions_is_broken_everywhere()
    {
        Start(8, "a", "b", "c", "d");
        string broken = _view.Assignment!.PartitionsOf("d").First();
        _throws = (member, partition) => member == "d" || partition == broken;

        Run(200);

        Assert.Equal([3, 3, 2, 0], Shares());
    }

    [Theory]
    [InlineData(true, 10)]
    [InlineData(false, 14)]
    public void A_rolling_deployment_during_a_crash_loop_piles_no_work_on_the_last_old_member(bool startsFirst, int largestShare)
    {
        Start(40, "a", "b", "c", "d");
        foreach (Member member in _members.Values)
            member.SeesCrashLoop = true;
        Run(1);

        foreach (string old in _members.Keys.ToArray())
        {
            if (!startsFirst)
                _members.Remove(old);
            Join($"new {old}", 40);
            Run(2);
            _members.Remove(old);
            Run(2);
            Assert.InRange(Shares().Max(), 10, largestShare);
        }
    }

    [Fact]
    public void A_member_keeps_the_partitions_that_no_other_can_run()
    {
        Start(8, "a");
        _throws = static (member, _) => member == "b";
        Join("b", 9);
        Run(30);
        Assert.Equal(["p8"], _view.Assignment!.PartitionsOf("b"));

        _members.Remove("a");
        Run(60);
        Assert.Equal([9], Shares());
        Assert.False(_view.Notes["b"].StandsBy);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 20)]
    public void A_new_member_waits_for_its_share_only_during_a_crash_loop(bool isLooping, int share)
    {
        Start(40, "a");
        _members["a"].SeesCrashLoop = isLooping;
        Run(1);

        Join("b", 40);
        Run(29);
        Assert.Equal([40 - share, share], Shares());
        Run(2);
        Assert.Equal([20, 20], Shares());
    }

    [Fact]
    public void New_members_stop_standing_by_when_the_last_working_member_leaves()
    {
        Start(40, "a");
        _members["a"].SeesCrashLoop = true;
        Run(1);
        Join("b", 40);
        Join("c", 40);

        _members.Remove("a");
        Run(1);

        Assert.Equal([20, 20], Shares());
    }

    [Theory]
    [InlineData(nameof(AssignmentState.Remembered))]
    [InlineData(nameof(AssignmentState.Hashed))]
    public void Without_a_stored_assignment_no_member_stands_by(string state)
    {
        Start(40, "a");
        PartitionGroupView looping = _view with { Notes = [new("a", new(SeesCrashLoop: true))] };
        PartitionGroupView view = state switch
        {
            nameof(AssignmentState.Remembered) => looping with { Version = 0 },
            _ => looping with { Members = looping.Members.Add("old", PartitionMember.Unknown) },
        };
        var set = new PartitionSet(PartitionInstances.Names(40));

        Announcement announcement = new StandbyRule(_time, "b", _ => _time.GetTimestamp(), static _ => false)
            .Update(new(view, set), seesCrashLoop: true, owned: ["p0"]);

        Assert.Equal(state, view.State.ToString());
        Assert.Equal(new(set), announcement);
    }

    private void Start(int partitions, params string[] ids)
    {
        foreach (string id in ids)
            Join(id, partitions);
        _moves = 0;
        _largestShare = 0;
    }

    private void Join(string id, int partitions)
    {
        _members.Add(id, new(_time, id, new(PartitionInstances.Names(partitions))));
        Publish();
    }

    private int[] Shares() => [.. _members.Keys.Order(StringComparer.Ordinal).Select(id => _view.Assignment!.PartitionsOf(id).Count())];

    private Dictionary<string, string> Owners() => _view.Assignment!.Shares
        .SelectMany(static share => share.Partitions, static (share, name) => (name, share.Owner)).ToDictionary(StringComparer.Ordinal);

    private void Run(int seconds)
    {
        for (int i = 0; i < seconds; i++)
        {
            foreach ((string id, Member member) in _members)
                member.Work([.. _view.Assignment!.PartitionsOf(id)], name => _throws(id, name));
            Publish();
            _time.Advance(TimeSpan.FromSeconds(1));
        }
    }

    // All members decide on the same view, which is the worst case for a race.
    private void Publish()
    {
        for (int round = 0; round < 3; round++)
        {
            Dictionary<string, Announcement> announced = _members.ToDictionary(
                static member => member.Key, member => member.Value.Decide(_view), StringComparer.Ordinal);
            Dictionary<string, string> before = Owners();
            _view = _view with
            {
                Members = announced.ToImmutableDictionary(static one => one.Key, static one => one.Value.Set.Digest, StringComparer.Ordinal),
                Notes = announced.Where(static one => !one.Value.Notes.IsEmpty)
                    .ToImmutableDictionary(static one => one.Key, static one => one.Value.Notes, StringComparer.Ordinal),
            };
            foreach (Announcement announcement in announced.Values)
                _view = _view with { Assignment = _view.Correction(announcement.Set) ?? _view.Assignment };
            _moves += Owners().Count(owner => before.GetValueOrDefault(owner.Key) != owner.Value);
            _largestShare = Math.Max(_largestShare, Shares().Max());
        }
    }

    private sealed class Member(TimeProvider time, string id, PartitionSet set)
    {
        private Dictionary<string, (int Count, long At)> _failures = new(StringComparer.Ordinal);
        private StandbyRule? _rule;

        public bool SeesCrashLoop { get; set; }

        public void Work(string[] owned, Func<string, bool> throws) =>
            _failures = owned.ToDictionary(static name => name, name => _failures.GetValueOrDefault(name) switch
            {
                { Count: > 0 } streak when time.GetElapsedTime(streak.At).TotalSeconds < Math.Min(30, Math.Pow(2, streak.Count - 1)) => streak,
                var streak => throws(name) ? (streak.Count + 1, time.GetTimestamp()) : default,
            }, StringComparer.Ordinal);

        public Announcement Decide(PartitionGroupView view) =>
            (_rule ??= new(time, id, AllFailedAt, static _ => false)).Update(new(view, set), SeesCrashLoop, [.. view.Assignment!.PartitionsOf(id)]);

        private long? AllFailedAt(IEnumerable<string> names)
        {
            (int Count, long At)[] streaks = [.. names.Select(name => _failures.GetValueOrDefault(name))];
            bool allFail = streaks.Length > 0 && Array.TrueForAll(streaks, static streak => streak.Count >= FailureTracker.Threshold);
            return allFail ? streaks.Max(static streak => streak.At) : null;
        }
    }
}
