using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Integrity;

/// <summary>A member with foreign, outdated or diverged data harms no other member, and no member silently discards committed transactions.</summary>
public sealed class IntegrityScriptTests
{
    private static readonly Guid LocalIdentity = new("11111111111111111111111111111111");
    private static readonly Guid ForeignIdentity = new("22222222222222222222222222222222");

    private static Zxid Z(int epoch, uint counter) => Zxid.Create(epoch, counter);

    public static TheoryData<string?, bool> Views => new()
    {
        { new IdentityView(true, ForeignIdentity, Z(1, 1), Z(1, 1), IsCommitted: true).Format(), true },
        { new IdentityView(true, ForeignIdentity, Z(5, 1), Z(5, 9)).Format(), true },
        { new IdentityView(true, Guid.Empty, default, Z(5, 9)).Format(), true },
        { new IdentityView(true, ForeignIdentity, Z(1, 1), Z(1, 1)).Format(), false },
        { new IdentityView(true, Guid.Empty, default, Z(1, 700)).Format(), false },
        { new IdentityView(true, LocalIdentity, Z(2, 1), Z(7, 7), IsCommitted: true).Format(), false },
        { null, false },
        { "ensemble of nothing in particular", false },
    };

    [Theory]
    [MemberData(nameof(Views))]
    public void Ensemble_identity_comparison_detects_whether_a_tree_belongs_to_another_ensemble(string? text, bool isForeign)
    {
        IdentityView own = new(IsKnown: true, LocalIdentity, Z(2, 1), Z(2, 500), IsCommitted: true);
        Assert.Equal((isForeign, isForeign), (own.Contradicts(IdentityView.Parse(text)), IdentityView.Parse(text).Contradicts(own)));
    }

    [Fact]
    public void Votes_from_and_for_a_member_of_another_ensemble_do_not_count()
    {
        CoreScript script = Member(Z(1, 500), committed: Z(1, 500));
        string? foreign = new IdentityView(true, ForeignIdentity, Z(1, 1), Z(9, 5), IsCommitted: true).Format();
        script.RunIteration(core => core.Receive(3, new ElectionNotification(PeerState.Looking, 3, Z(9, 5), 1, 9, 2, "") { Extension = foreign }));
        script.Vote(from: 2, leader: 3, Z(9, 5), epoch: 9);
        Assert.Equal(1, script.Core.Election.Current.Leader);
        Assert.Equal(3, Assert.Single(script.Notes, static note => note.Kind == PeerTraceKind.ForeignMember).Sid);
        Assert.Equal(LocalIdentity, IdentityView.Parse(script.Network[^1].Notification.Extension).Id);
    }

    [Theory]
    [InlineData(9, true)]
    [InlineData(1, false)]
    public void Leader_steps_down_for_a_voters_higher_accepted_epoch_unless_that_voters_history_is_newer(
        int currentEpoch, bool keepsLeading)
    {
        (CoreScript script, ScriptLink[] links) = Leader(followers: 2);
        script.RunIteration(core => core.Lost(links[1].Link));
        script.Vote(from: 2, leader: 2, Z(currentEpoch, 0), currentEpoch);
        Assert.True(script.AcceptLearner(isCoordination: true, sid: 2, accepted: 9).IsClosed);
        Assert.Equal((keepsLeading, keepsLeading ? 1 : 9), (script.Core.MayPropose, script.Core.Epochs.Accepted));
    }

    [Theory]
    [InlineData(1, 500u, 1000u, true)]
    [InlineData(1, 500u, 500u, false)]
    [InlineData(0, 0u, 1000u, true)]
    public void Restarted_member_refuses_a_leader_that_lacks_transactions_the_member_has_committed(
        int epoch, uint leaderEnd, uint committed, bool staysOut)
    {
        CoreScript script = Member(Z(epoch, 1000), Z(epoch, committed));
        ScriptLink link = Follow(script);
        LeaderHistory history = new(2, Z(2, 7), default, EpochGaps.None.With(Z(epoch, leaderEnd), 2));
        link.Receive($"{IntegrityPackets.History} -1 {Convert.ToHexString(history.ToBytes())}", "LeaderInfo 0x200000000 00010003");
        Assert.Equal((staysOut, staysOut ? epoch : 2), (link.IsClosed, script.Core.Epochs.Accepted));
        Assert.Equal(staysOut, script.Notes.Exists(static note => note.Kind == PeerTraceKind.LeaderRefused));
    }

    [Theory]
    [InlineData(1000, false)]
    [InlineData(2000, true)]
    public void Member_refuses_a_leader_that_has_different_transactions_under_the_same_epoch_number(long time, bool staysOut)
    {
        CoreScript script = Member(Z(2, 5), Z(2, 5));
        script.Core.Guard.Delivered(Z(1, 100), Z(2, 1), time: 1000);
        ScriptLink link = Follow(script);
        LeaderHistory history = new(2, Z(2, 600), default, EpochGaps.None.With(Z(1, 100), 2, time));
        link.Receive($"{IntegrityPackets.History} -1 {Convert.ToHexString(history.ToBytes())}");
        Assert.Equal(staysOut, link.IsClosed);
    }

    [Fact]
    public void Member_that_does_not_know_its_last_committed_zxid_requests_a_snapshot_instead_of_truncating_its_log()
    {
        CoreScript script = Member(Z(1, 1000), Zxid.Zero);
        ScriptLink link = Follow(script);
        LeaderHistory history = new(2, Z(2, 7), default, EpochGaps.None.With(Z(1, 500), 2));
        link.Receive(
            $"{IntegrityPackets.History} -1 {Convert.ToHexString(history.ToBytes())}", "LeaderInfo 0x200000000 00010003", "Truncate 0x1000001f4");
        Assert.Equal((true, Z(1, 1000), 2), (link.IsClosed, script.Core.History.Last, script.Core.Guard.SnapshotWantedIn));
    }

    [Fact]
    public void Member_refuses_to_truncate_committed_transactions_even_if_the_leader_does_not_describe_its_history()
    {
        CoreScript script = Member(Z(1, 1000), Z(1, 900));
        ScriptLink link = Follow(script);
        link.Receive(
            "LeaderInfo 0x200000000 00010000", "Truncate 0x1000001f4", CoreScript.Packet("Proposal", Z(2, 1)), "Commit 0x200000001",
            "NewLeader 0x200000000");
        Assert.True(link.IsClosed);
        Assert.Equal(Z(1, 1000), script.Core.History.Last);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Leader_that_does_not_describe_its_history_cannot_overwrite_data_of_a_standalone_server_or_another_ensemble(int epoch)
    {
        CoreScript script = Member(Z(epoch, 1000), Z(epoch, 1000));
        ScriptLink link = Follow(script);
        link.Receive("LeaderInfo 0x200000000 00010000", "Snapshot 0x200000007");
        script.RunIteration(core => core.SnapshotLoaded(link.Link, epoch == 0 ? default : new IdentityView(true, Guid.Empty, default, Z(2, 7))));
        link.Receive("NewLeader 0x200000000");
        Assert.True(link.IsClosed);
        Assert.DoesNotContain(script.DiskCommandExecutor, static command => command.Kind == DiskCommandKind.InstallSnapshot);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(0, false)]
    public void Member_with_no_known_committed_zxid_quarantines_its_data_if_it_has_transactions_that_the_leader_lacks(int slots, bool joins)
    {
        CoreScript script = Member(Z(1, 1000), Zxid.Zero, slots);
        ScriptLink link = Follow(script);
        LeaderHistory history = new(2, Z(2, 7), default, EpochGaps.None.With(Z(1, 500), 2));
        link.Receive(
            $"{IntegrityPackets.History} -1 {Convert.ToHexString(history.ToBytes())}", "LeaderInfo 0x200000000 00010003", "Snapshot 0x200000007");
        script.RunIteration(core => core.SnapshotLoaded(link.Link));
        link.Receive("NewLeader 0x200000000");
        Assert.Equal(
            joins ? [DiskCommandKind.Suspect, DiskCommandKind.InstallSnapshot] : [],
            script.DiskCommandExecutor.Select(static command => command.Kind).Where(static kind => kind != DiskCommandKind.SaveEpochs));
        Assert.Equal(!joins, script.Notes.Exists(static note => note.Kind == PeerTraceKind.QuarantineFull));
    }

    [Theory]
    [InlineData(7, 7, 7, 0)]
    [InlineData(8, 7, 7, 1)]
    [InlineData(7, 7, 8, 3)]
    [InlineData(6, 7, 8, 0)]
    public void Member_resynchronizes_only_if_its_digest_differs_from_that_of_a_quorum(int first, int second, int leader, long diverged)
    {
        (CoreScript script, ScriptLink[] links) = Leader(followers: 2, (ulong)leader);
        links[0].Receive($"{IntegrityPackets.Digest} 0x0 {first:X16}");
        Assert.True(script.Core.MayPropose);
        links[1].Receive($"{IntegrityPackets.Digest} 0x0 {second:X16}");
        Assert.Equal([diverged == 1, false], links.Select(static link => link.TakeSent().Contains($"{IntegrityPackets.Diverged} 0x0", StringComparer.Ordinal)));
        Assert.Equal((diverged != 3, diverged != 3), (script.Core.IsTrusted, script.Core.MayPropose));
        Assert.Equal(diverged == 3, script.DiskCommandExecutor.Exists(static command => command.Kind == DiskCommandKind.Suspect));
        Assert.Equal(first == 6, script.Notes.Exists(static note => note.Kind == PeerTraceKind.DigestsDisagree));
    }

    [Fact]
    public void Digest_of_a_follower_that_copied_the_leaders_tree_does_not_count_toward_a_digest_quorum()
    {
        (CoreScript script, ScriptLink[] links) = Leader(followers: 2, digest: 7);
        links[0].Receive($"{IntegrityPackets.Digest} 0x0 {8:X16}");
        links[1].Receive($"{IntegrityPackets.Digest} 0x0 {7:X16}01");
        Assert.DoesNotContain($"{IntegrityPackets.Diverged} 0x0", links[0].TakeSent(), StringComparer.Ordinal);
        Assert.Contains(script.Notes, static note => note.Kind == PeerTraceKind.DigestsDisagree);
    }

    /// <summary>
    /// The other member is a damaged voter, a leader without followers, an observer or (as a control) a voter without data.
    /// </summary>
    [Theory]
    [InlineData(1, PeerState.Looking, -1, 4, false)]
    [InlineData(1, PeerState.Leading, 0, 1, false)]
    [InlineData(4, PeerState.Looking, ElectionNotification.NoVote, ElectionNotification.NoVote, false)]
    [InlineData(1, PeerState.Looking, -1, 0, true)]
    internal void Members_without_data_elect_no_leader_while_another_member_has_data(
        long sid, PeerState state, long zxid, long epoch, bool leads)
    {
        CoreScript script = new(sid: 3, voters: 3, observers: 1);
        script.Vote(from: 2, leader: 3);
        script.RunIteration(core => core.Receive(sid, new ElectionNotification(state, sid, new Zxid(zxid), 7, epoch, 2, "")
        {
            Extension = sid == 4 ? new IdentityView(true, LocalIdentity, Z(1, 1), Z(1, 9), IsCommitted: true).Format() : null,
        }));
        script.RunIteration(core => core.SetReachable(sid, isReachable: false));
        script.Advance(1000);
        Assert.Equal(leads, script.Reported.Contains("Leading begins", StringComparer.Ordinal));
    }

    [Fact]
    public void Members_without_data_wait_one_election_timeout_for_a_silent_voter_before_electing_a_leader()
    {
        CoreScript script = new(sid: 3, voters: 3, options: static options => options with { ElectionTimeout = 2000 });
        script.Vote(from: 2, leader: 3);
        script.Advance(1999);
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
        script.Advance(1);
        Assert.Equal(PeerState.Leading, script.Core.Status.State);
    }

    /// <summary>The server knows that it had data either from its stored last committed zxid or only from its damaged files.</summary>
    [Theory]
    [InlineData(1000u, false, false)]
    [InlineData(0u, true, false)]
    [InlineData(0u, false, true)]
    public void Members_without_data_elect_no_leader_while_a_former_standalone_server_holds_damaged_data(
        uint committed, bool hasFiles, bool leads)
    {
        CoreScript damaged = new(sid: 1, voters: 3, starts: start => start with
        {
            IsTrusted = false,
            Record = CommitRecord.None with { Committed = Z(0, committed) },
            IsSuspect = hasFiles,
        });
        CoreScript script = new(sid: 3, voters: 3);
        script.RunIteration(core => core.Receive(1, damaged.Network[^1].Notification));
        script.Vote(from: 2, leader: 3);
        script.Advance(1000);
        Assert.Equal(leads, script.Reported.Contains("Leading begins", StringComparer.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Member_ignores_a_leader_of_another_ensemble_without_setting_the_RefusedLeader_flag(bool inElection)
    {
        CoreScript script = Member(Z(1, 500), Z(1, 500));
        IdentityView foreign = new(true, ForeignIdentity, Z(1, 1), Z(2, 7), IsCommitted: true);
        ElectionNotification leading = new(PeerState.Leading, 3, Z(2, 7), 1, 2, 2, "") { Extension = foreign.Format() };
        if (inElection)
            script.RunIteration(core => core.Receive(3, leading));
        else
            Describe(Follow(script), new LeaderHistory(2, Z(2, 7), foreign, EpochGaps.None));
        Assert.Equal((true, false), (script.Core.IsKeptOut, script.Core.Guard.Has(HistoryTraits.RefusedLeader)));
    }

    [Fact]
    public void Member_clears_the_RefusedLeader_flag_when_it_accepts_a_later_leader()
    {
        CoreScript script = Member(Z(2, 5), Z(2, 5));
        Describe(Follow(script), new LeaderHistory(1, Z(1, 100), default, EpochGaps.None));
        Assert.True(script.Core.Guard.Has(HistoryTraits.RefusedLeader));

        ZabPeer core = script.Core;
        LeaderCheck check = new(core.Context, core.Log, core.Guard, core.Election, core.Votes, leader: 3);
        Assert.Null(check.CheckHistory(new LeaderHistory(2, Z(2, 7), default, EpochGaps.None)));
        Assert.False(script.Core.Guard.Has(HistoryTraits.RefusedLeader));
    }

    /// <summary>The second case is a restored member that was started before the others were restored too.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Member_that_was_kept_out_as_foreign_leads_only_a_quorum_with_its_identity(bool hasIdentity)
    {
        CoreScript script = Member(Z(1, 500), Z(1, 500));
        IdentityView foreign = new(true, ForeignIdentity, Z(1, 1), Z(2, 7), IsCommitted: true);
        script.RunIteration(core => core.Receive(3, new ElectionNotification(PeerState.Leading, 3, Z(2, 7), 1, 2, 2, "") { Extension = foreign.Format() }));

        IdentityView voter = hasIdentity ? script.Core.Guard.Identity : new IdentityView(true, Guid.Empty, Zxid.Zero, Zxid.Zero);
        script.RunIteration(core => core.Receive(2, new ElectionNotification(PeerState.Looking, 1, Z(1, 500), 9, 1, 2, "") { Extension = voter.Format() }));
        script.Advance(200);

        Assert.Equal(hasIdentity ? PeerState.Leading : PeerState.Looking, script.Core.Status.State);
    }

    [Fact]
    public void Member_that_is_outnumbered_by_another_ensemble_offers_neither_itself_nor_its_member_list()
    {
        CoreScript script = Member(Z(1, 500), Z(1, 500));
        script.RunIteration(static core => core.Changes.Activate(core.Membership.Committed.WithVersion(Z(1, 400).Value)));
        IdentityView foreign = new(true, ForeignIdentity, Z(1, 1), Z(2, 7), IsCommitted: true);
        ElectionNotification looking = new(PeerState.Looking, 3, Z(2, 7), 1, 2, 2, "") { Extension = foreign.Format() };
        script.RunIteration(core => core.Receive(2, looking));
        script.RunIteration(core => core.Receive(3, looking));

        ElectionNotification sent = script.Network[^1].Notification;
        Assert.Equal((ElectionNotification.NoVote, 0L), (sent.Leader, QuorumConfiguration.Parse(sent.Configuration!).Version));
    }

    [Fact]
    public void Leader_does_not_yield_to_the_epoch_of_a_foreign_member()
    {
        (CoreScript script, _) = Leader(followers: 2);
        script.Core.Guard.See(new IdentityView(true, LocalIdentity, Z(1, 1), Z(1, 1)));
        IdentityView foreign = new(true, ForeignIdentity, Z(1, 1), Z(9, 7), IsCommitted: true);
        script.RunIteration(core => core.Receive(1, new ElectionNotification(PeerState.Looking, 1, Z(9, 7), 1, 9, 2, "") { Extension = foreign.Format() }));

        script.AcceptLearner(LearnerInfo.OwnVersion, 1, accepted: 9);

        Assert.Equal((true, 1, false), (script.Core.MayPropose, script.Core.Epochs.Accepted, script.Core.Epochs.IsSaving));
    }

    [Fact]
    public void Leader_yields_to_a_higher_epoch_only_after_it_has_received_that_voters_vote()
    {
        CoreScript script = new(sid: 3, voters: 3);
        script.Vote(from: 1, leader: 3);
        script.Advance(1000);
        script.AcceptLearner(isCoordination: false, sid: 1, accepted: 0).Receive("AckEpoch 0x0 00000000", "Ack 0x100000000");
        Assert.True(script.Core.MayPropose);

        Assert.True(script.AcceptLearner(isCoordination: true, sid: 2, accepted: 9).IsClosed);
        Assert.Equal((true, 1), (script.Core.MayPropose, script.Core.Epochs.Accepted));

        script.Vote(from: 2, leader: 3);
        script.AcceptLearner(isCoordination: true, sid: 2, accepted: 9);
        Assert.Equal((false, 9), (script.Core.MayPropose, script.Core.Epochs.Accepted));
    }

    private static void Describe(ScriptLink link, LeaderHistory history) =>
        link.Receive($"{IntegrityPackets.History} -1 {Convert.ToHexString(history.ToBytes())}");

    /// <summary>Creates server 1 of three, just after its start.</summary>
    private static CoreScript Member(Zxid last, Zxid committed, int slots = 3) => new(
        sid: 1, voters: 3, last: last, accepted: last.Epoch, current: last.Epoch, starts: start => start with
        {
            Record = committed.Epoch == 0
                ? CommitRecord.None with { Committed = committed }
                : new CommitRecord(committed, LocalIdentity, Z(1, 1), EpochGaps.None),
            QuarantineSlots = slots,
        });

    private static ScriptLink Follow(CoreScript script)
    {
        script.Vote(from: 2, leader: 2, Z(2, 7), epoch: 2);
        script.Vote(from: 3, leader: 2, Z(2, 7), epoch: 2);
        return script.ConnectToLeader();
    }

    private static (CoreScript Script, ScriptLink[] Links) Leader(int followers, ulong digest = 0)
    {
        var script = new CoreScript(sid: followers + 1, voters: followers + 1);
        script.Core.Digests.Applied(Zxid.Zero, digest);
        for (long sid = 1; sid <= followers; sid++)
            script.Vote(from: sid, leader: followers + 1);
        ScriptLink[] links = [.. Enumerable.Range(1, followers).Select(sid => script.AcceptLearner(LearnerInfo.OwnVersion, sid, accepted: 0))];
        foreach (ScriptLink link in links)
            link.Receive("AckEpoch 0x0 00000000");
        foreach (ScriptLink link in links)
            link.Receive("Ack 0x100000000");
        Assert.True(script.Core.MayPropose);
        return (script, links);
    }
}
