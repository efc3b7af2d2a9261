using System.Text;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Roles;

/// <summary>Tests a learner's packets and the order of its disk writes against sequences recorded from Apache servers.</summary>
public sealed class FollowerScriptTests
{
    private static readonly string FirstPromise = "AckEpoch 0x0 00000000";

    private static Zxid Z(int epoch, uint counter) => Zxid.Create(epoch, counter);

    private static (CoreScript Script, ScriptLink Link) ConnectedFollower(
        Zxid last = default, int accepted = 0, int current = 0, long sid = 1, int observers = 0, Func<ZabOptions, ZabOptions>? options = null)
    {
        var script = new CoreScript(sid, voters: 2, observers, last, accepted, current, options);
        if (sid == 1)
        {
            script.Vote(from: 2, leader: 2, new Zxid(Math.Max(last.Value, 0)), current);
        }
        else
        {
            foreach ((long from, PeerState state) in ((long, PeerState)[])[(1, PeerState.Following), (2, PeerState.Leading)])
            {
                script.RunIteration(core => core.Receive(
                    from, new ElectionNotification(state, 2, last, 1, current, ElectionNotification.CurrentVersion, "version=0")));
            }
        }

        Assert.True(script.IsConnecting);
        return (script, script.ConnectToLeader());
    }

    private static (CoreScript Script, ScriptLink Link) Serving(Func<ZabOptions, ZabOptions>? options = null)
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(options: options);
        link.Receive("LeaderInfo 0x100000000 00010000", "Diff 0x0", "NewLeader 0x100000000", "UpToDate -1");
        link.TakeSent();
        Assert.True(script.Core.Status.IsEstablished);
        return (script, link);
    }

    private static string Voters(int count) => string.Join('\n', Enumerable.Range(1, count).Select(static id => $"server.{id}=a:{id}:{id + 1000}"));

    [Fact]
    public void Follower_of_a_new_ensemble_completes_the_handshake_and_answers_pings()
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower();
        Assert.Equal(["FollowerInfo 0x0 0000000000000001000100040000000000000000"], link.TakeSent());
        link.Receive("LeaderInfo 0x100000000 00010000");
        Assert.Equal([FirstPromise], link.TakeSent());
        link.Receive("Diff 0x0", "NewLeader 0x100000000");
        Assert.Equal(["Ack 0x100000000"], link.TakeSent());
        link.Receive("Ping 0x100000000");
        Assert.Empty(link.TakeSent());
        link.Receive("UpToDate -1");
        Assert.Equal(["Ack 0x100000000"], link.TakeSent());
        link.Receive("Ping 0x100000000");
        Assert.Equal(["Ping 0x100000000"], link.TakeSent());
        Assert.Equal(["Following begins", "Following established in 1"], script.Reported);
    }

    [Fact]
    public void Follower_persists_a_new_epoch_before_sending_ACKEPOCH_and_accepts_each_epoch_only_once()
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(Z(1, 29), accepted: 1, current: 1);
        link.TakeSent();
        script.HoldsDisk = true;
        link.Receive("LeaderInfo 0x200000000 00010000");
        Assert.Empty(link.TakeSent());
        script.Release();
        Assert.Equal(["AckEpoch 0x10000001d 00000001"], link.TakeSent());

        (_, ScriptLink again) = ConnectedFollower(Z(1, 29), accepted: 2, current: 1);
        again.TakeSent();
        again.Receive("LeaderInfo 0x200000000 00010000");
        Assert.Equal(["AckEpoch 0x10000001d FFFFFFFF"], again.TakeSent());

        (_, ScriptLink old) = ConnectedFollower(Z(1, 29), accepted: 3, current: 1);
        old.TakeSent();
        old.Receive("LeaderInfo 0x200000000 00010000");
        Assert.Empty(old.TakeSent());
        Assert.True(old.IsClosed);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(0, false)]
    public void Implausibly_high_epoch_is_accepted_only_by_a_server_that_has_no_epoch_yet(int accepted, bool refuses)
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(accepted: accepted, current: accepted);
        link.TakeSent();
        link.Receive("LeaderInfo 0x7fffffff00000000 00010000");
        Assert.Equal((refuses, refuses ? 0 : 1), (link.IsClosed, link.TakeSent().Length));
        Assert.Equal(refuses ? accepted : int.MaxValue, script.Core.Epochs.Accepted);
    }

    [Fact]
    public void Follower_persists_the_history_and_then_the_epoch_before_acknowledging_NEWLEADER()
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(Z(1, 1), accepted: 1, current: 1);
        link.Receive("LeaderInfo 0x200000000 00010000", "Diff 0x100000003");
        link.TakeSent();
        script.HoldsDisk = true;
        for (uint i = 2; i <= 3; i++)
            link.Receive(CoreScript.Packet("Proposal", Z(1, i)), $"Commit {Z(1, i)}");
        link.Receive(CoreScript.Packet("Proposal", Z(2, 1)), "NewLeader 0x200000000");
        Assert.Equal(Z(1, 3), script.Core.History.Last);
        Assert.Empty(link.TakeSent());
        script.RunIteration(core => core.Persisted(Z(1, 3)));
        Assert.Empty(link.TakeSent());
        script.Release();
        Assert.Equal((2, 2), (script.Core.Epochs.Accepted, script.Core.Epochs.Current));
        Assert.Equal(["Ack 0x200000000"], link.TakeSent());

        // The leader's history is logged, but it is not delivered until the leader is established.
        Assert.Empty(script.Delivered);
        script.HoldsDisk = false;
        link.Receive("UpToDate -1");
        Assert.Equal(["Ack 0x200000000", "Ack 0x200000001"], link.TakeSent());
        Assert.Equal([Z(1, 2), Z(1, 3)], script.Delivered.Select(static entry => entry.Zxid));
        link.Receive("Commit 0x200000001");
        Assert.Equal(3, script.Delivered.Count);
    }

    [Fact]
    public void Follower_accepts_commits_before_and_after_NEWLEADER_during_synchronization()
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(Z(1, 1), accepted: 1, current: 1);
        link.Receive(
            "LeaderInfo 0x200000000 00010000", "Diff 0x100000001", CoreScript.Packet("Proposal", Z(2, 1)), CoreScript.Packet("Proposal", Z(2, 2)),
            "Commit 0x200000001", "NewLeader 0x200000000");
        link.TakeSent();
        link.Receive("Commit 0x200000002", CoreScript.Packet("Proposal", Z(2, 3)), CoreScript.Packet("Proposal", Z(2, 4)), "Commit 0x200000003", "UpToDate -1");
        Assert.Equal(["Ack 0x200000002", "Ack 0x200000003", "Ack 0x200000000", "Ack 0x200000004"], link.TakeSent());
        Assert.Equal([Z(2, 1), Z(2, 2), Z(2, 3)], script.Delivered.Select(static entry => entry.Zxid));
    }

    [Fact]
    public void Follower_acknowledges_each_proposal_in_order_once_it_is_durable()
    {
        (CoreScript script, ScriptLink link) = Serving();
        script.HoldsDisk = true;
        link.Receive(CoreScript.Packet("Proposal", Z(1, 1)), CoreScript.Packet("Proposal", Z(1, 2)), CoreScript.Packet("Proposal", Z(1, 3)));
        Assert.Empty(link.TakeSent());
        script.RunIteration(core => core.Persisted(Z(1, 2)));
        Assert.Equal(["Ack 0x100000001", "Ack 0x100000002"], link.TakeSent());
        script.Release();
        Assert.Equal(["Ack 0x100000003"], link.TakeSent());
    }

    [Fact]
    public void Commit_is_delivered_before_it_is_durable_and_an_out_of_order_commit_closes_the_link()
    {
        (CoreScript script, ScriptLink link) = Serving();
        script.HoldsDisk = true;
        link.Receive(CoreScript.Packet("Proposal", Z(1, 1)), CoreScript.Packet("Proposal", Z(1, 2)), "Commit 0x100000001");
        Assert.Single(script.Delivered);
        Assert.Empty(link.TakeSent());
        script.RunIteration(core => core.Persisted(Z(1, 2)));
        Assert.Single(script.Delivered);
        link.Receive("Commit 0x100000003");
        Assert.True(link.IsClosed);
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
    }

    [Theory]
    [InlineData("Proposal 0x100000002 0102")]
    [InlineData("Commit 0x100000001")]
    [InlineData("Revalidate -1 0102")]
    public void Invalid_packet_from_the_leader_closes_the_link(string packet)
    {
        (CoreScript script, ScriptLink link) = Serving();
        link.Receive(packet);
        Assert.True(link.IsClosed);
        Assert.Equal("Looking begins", script.Reported[^1]);
    }

    /// <summary>Apache servers allow any number of voters, and count an observer with a weight as a member of its group.</summary>
    [Theory]
    [InlineData(65, "")]
    [InlineData(3, "server.4=d:1:2:observer\ngroup.1=1:2:3:4\nweight.4=2")]
    public void Follower_accepts_a_configuration_from_an_Apache_leader_that_it_would_not_propose_itself(int voters, string others)
    {
        (CoreScript script, ScriptLink link) = Serving(static options => options with { ReconfigEnabled = true });
        script.Configurations[Z(1, 1)] = $"{Voters(voters)}\n{others}";
        link.Receive(CoreScript.Packet("Proposal", Z(1, 1)), $"CommitAndActivate {Z(1, 1)} 0000000000000002");
        Assert.False(link.IsClosed);
        Assert.Equal(Z(1, 1).Value, script.Core.Membership.Committed.Version);
        Assert.Equal(voters, script.Core.Membership.CommittedQuorum.Voters.Length);
    }

    /// <summary>
    /// If the follower did not treat the first reconfiguration as committed, it would require a quorum of the original members for the
    /// second.
    /// </summary>
    [Fact]
    public void Second_reconfiguration_during_synchronization_implies_that_the_first_is_committed()
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(options: static options => options with { ReconfigEnabled = true });
        (script.Configurations[Z(1, 1)], script.Configurations[Z(1, 2)]) = (Voters(3), Voters(4));
        link.Receive("LeaderInfo 0x100000000 00010000", "Diff 0x0", "NewLeader 0x100000000", CoreScript.Packet("Proposal", Z(1, 1)));
        Assert.Equal(0, script.Core.Membership.Committed.Version);

        link.Receive($"CommitAndActivate {Z(1, 1)} 0000000000000002", CoreScript.Packet("Proposal", Z(1, 2)));

        Assert.Equal((Z(1, 1).Value, Z(1, 2).Value), (script.Core.Membership.Committed.Version, script.Core.Membership.Proposed?.Version));
    }

    /// <summary>
    /// The follower must not wait for UPTODATE to forget the configuration. If it lost its connection before then and became the leader, it
    /// would wrongly assume that the configuration is in its log.
    /// </summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Follower_forgets_a_proposed_configuration_that_is_in_neither_its_log_nor_the_leaders_history(bool isInHistory, bool bySnapshot)
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(Z(1, 4), accepted: 2, current: 1, options: static options => options with { ReconfigEnabled = true });
        script.Configurations[Z(1, 5)] = Voters(3);
        QuorumConfiguration change = QuorumConfiguration.Parse(Voters(3)).WithVersion(Z(1, 5).Value);
        script.RunIteration(core => core.Changes.See(change, 0));
        link.Receive("LeaderInfo 0x300000000 00010000", bySnapshot ? "Snapshot 0x100000004" : "Diff 0x100000004");
        if (bySnapshot)
            script.RunIteration(core => core.SnapshotLoaded(link.Link));
        if (isInHistory)
            link.Receive(CoreScript.Packet("Proposal", Z(1, 5)), $"Commit {Z(1, 5)}");

        link.Receive(CoreScript.Packet("Proposal", Z(3, 1)), $"Commit {Z(3, 1)}");

        Assert.False(link.IsClosed);
        Assert.Equal(isInHistory, script.Core.Membership.LastSeen.Version == change.Version);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Follower_forgets_a_proposed_configuration_that_is_in_neither_its_log_nor_a_later_snapshot(bool isKnown)
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(Z(1, 4), accepted: 2, current: 1, options: static options => options with { ReconfigEnabled = true });
        QuorumConfiguration change = QuorumConfiguration.Parse(Voters(3)).WithVersion(Z(1, 5).Value);
        byte[] announced = Encoding.UTF8.GetBytes($"{Voters(isKnown ? 3 : 2)}\nversion={(isKnown ? change.Version : 0):x}");
        script.RunIteration(core => core.Changes.See(change, 0));
        link.Receive("LeaderInfo 0x300000000 00010000", "Snapshot 0x300000003");
        script.RunIteration(core => core.SnapshotLoaded(link.Link));

        link.Receive($"NewLeader 0x300000000 {Convert.ToHexString(announced)}");

        Assert.False(link.IsClosed);
        Assert.Equal(isKnown, script.Core.Membership.LastSeen.Version == change.Version);
    }

    [Fact]
    public void Follower_disconnects_instead_of_persisting_a_proposed_configuration_that_has_too_many_voters()
    {
        (CoreScript script, ScriptLink link) = Serving(static options => options with { ReconfigEnabled = true });
        script.Configurations[Z(1, 1)] = Voters(300);
        script.Network.Clear();
        link.Receive(CoreScript.Packet("Proposal", Z(1, 1)));
        Assert.True(link.IsClosed);
        Assert.Null(script.Core.Membership.Proposed);
        Assert.Equal("Looking begins", script.Reported[^1]);

        // The follower waits one tick before voting, because an immediate election would return the same leader.
        script.Advance(script.Core.Options.Tick - 1);
        Assert.Empty(script.Network);
        script.Advance(1);
        Assert.NotEmpty(script.Network);

        script.Vote(from: 2, leader: 2, Z(1, 1), epoch: 1);
        ScriptLink again = script.ConnectToLeader();
        again.Receive("LeaderInfo 0x200000000 00010000", "Diff 0x100000001", CoreScript.Packet("Proposal", Z(1, 1)));
        Assert.True(again.IsClosed);
        Assert.Equal((PeerState.Looking, Zxid.Zero), (script.Core.Status.State, script.Core.History.Last));
    }

    [Fact]
    public void Follower_that_loses_its_leader_votes_only_after_its_log_is_durable()
    {
        (CoreScript script, ScriptLink link) = Serving();
        script.HoldsDisk = true;
        link.Receive(CoreScript.Packet("Proposal", Z(1, 1)));
        script.Network.Clear();
        script.RunIteration(core => core.Lost(link.Link));
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
        Assert.Empty(script.Network);
        script.Release();
        ElectionNotification vote = Assert.Single(script.Network).Notification;
        Assert.Equal((Z(1, 1), 1L), (vote.Zxid, vote.PeerEpoch));
    }

    [Fact]
    public void Server_raises_its_current_epoch_to_that_of_its_last_log_entry_before_it_votes()
    {
        var script = new CoreScript(sid: 1, last: Z(4, 2), accepted: 3, current: 3);
        Assert.Equal((4, 4), (script.Core.Epochs.Accepted, script.Core.Epochs.Current));
        Assert.Equal(DiskCommandKind.SaveEpochs, Assert.Single(script.DiskCommandExecutor).Kind);
        Assert.Equal(4, Assert.Single(script.Network).Notification.PeerEpoch);
    }

    [Fact]
    public void Follower_finishes_truncating_its_log_before_it_appends_later_entries()
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(Z(1, 5), accepted: 1, current: 1);
        link.Receive("LeaderInfo 0x200000000 00010000");
        link.TakeSent();
        script.HoldsDisk = true;
        link.Receive("Truncate 0x100000003", CoreScript.Packet("Proposal", Z(1, 4)), "Commit 0x100000004", "NewLeader 0x200000000");
        Assert.Equal((DiskCommandKind.Truncate, Z(1, 3)), (script.DiskCommandExecutor[^1].Kind, script.DiskCommandExecutor[^1].Zxid));
        Assert.Equal(Z(1, 5), script.Core.History.Last);
        Assert.Empty(link.TakeSent());
        script.Release();
        script.Release();
        Assert.Equal(Z(1, 4), script.Core.History.Last);
        Assert.Equal(["Ack 0x200000000"], link.TakeSent());
    }

    [Fact]
    public void Follower_requests_a_snapshot_from_the_same_leader_after_a_failed_truncation()
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(Z(1, 5), accepted: 1, current: 1);
        link.Receive("LeaderInfo 0x200000000 00010000");
        script.HoldsDisk = true;
        link.Receive("Truncate 0x100000003");
        script.FailTruncation();
        Assert.True(link.IsClosed);
        Assert.Equal(Z(1, 5), script.Core.History.Last);
        script.HoldsDisk = false;
        script.Vote(from: 2, leader: 2, Z(1, 5), epoch: 1);
        ScriptLink again = script.ConnectToLeader();
        again.Receive("LeaderInfo 0x200000000 00010000");
        Assert.Equal("AckEpoch 0x0 FFFFFFFF", again.TakeSent()[^1]);
    }

    [Fact]
    public void Follower_requests_a_snapshot_in_a_later_epoch_after_a_failed_truncation()
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(Z(1, 5), accepted: 1, current: 1);
        link.Receive("LeaderInfo 0x200000000 00010000");
        script.HoldsDisk = true;
        link.Receive("Truncate 0x100000003");
        script.FailTruncation();
        script.HoldsDisk = false;
        script.Vote(from: 2, leader: 2, Z(1, 5), epoch: 1);
        ScriptLink again = script.ConnectToLeader();
        again.Receive("LeaderInfo 0x300000000 00010000");
        Assert.Equal("AckEpoch 0x0 00000001", again.TakeSent()[^1]);
    }

    [Fact]
    public void Server_whose_log_truncation_failed_no_longer_requests_a_snapshot_once_it_has_been_elected_leader()
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(Z(1, 5), accepted: 1, current: 1);
        link.Receive("LeaderInfo 0x200000000 00010000");
        script.HoldsDisk = true;
        link.Receive("Truncate 0x100000003");
        script.FailTruncation();
        script.Vote(from: 2, leader: 1, Z(1, 5), epoch: 1);
        ScriptLink learner = script.AcceptLearner(isCoordination: false, sid: 2, accepted: 2);
        Assert.Equal(3, script.DiskCommandExecutor[^1].AcceptedEpoch);
        script.RunIteration(core => core.EpochsSaved(3, 1));
        Assert.Equal(["LeaderInfo 0x300000000 00010000"], learner.TakeSent());
        script.Advance(20_000);
        script.Vote(from: 2, leader: 2, Z(3, 5), epoch: 3);
        ScriptLink again = script.ConnectToLeader();
        again.Receive("LeaderInfo 0x400000000 00010000");
        script.RunIteration(core => core.EpochsSaved(4, 1));
        Assert.Equal("AckEpoch 0x100000005 00000001", again.TakeSent()[^1]);
    }

    [Theory]
    [InlineData("Snapshot 0x100000007", false)]
    [InlineData("Diff 0x100000007", true)]
    [InlineData("Truncate 0x100000007", true)]
    public void Server_with_untrusted_data_reports_no_last_zxid_until_it_has_installed_a_snapshot(string plan, bool isRefused)
    {
        CoreScript script = new(sid: 1, voters: 3, starts: static start => start with { IsTrusted = false });
        Assert.All(script.Network, static command => Assert.Equal(-1, command.Notification.Zxid.Value));
        foreach ((long from, PeerState state) in ((long, PeerState)[])[(3, PeerState.Following), (2, PeerState.Leading)])
        {
            script.RunIteration(core => core.Receive(
                from, new ElectionNotification(state, 2, Z(1, 7), 1, 1, ElectionNotification.CurrentVersion, "version=0")));
        }

        ScriptLink link = script.ConnectToLeader();
        link.TakeSent();
        link.Receive("LeaderInfo 0x200000000 00010000");
        Assert.Equal(["AckEpoch -1 00000000"], link.TakeSent());
        link.Receive(plan);
        Assert.Equal(isRefused, link.IsClosed);
        if (isRefused)
            return;

        script.RunIteration(core => core.SnapshotLoaded(link.Link));
        link.Receive("NewLeader 0x200000000");
        Assert.Equal(["Ack 0x200000000"], link.TakeSent());
        script.Network.Clear();
        script.RunIteration(core => core.Lost(link.Link));
        Assert.All(script.Network, static command => Assert.Equal((Z(1, 7), 2L), (command.Notification.Zxid, command.Notification.PeerEpoch)));
    }

    [Fact]
    public void Snapshot_and_following_entries_are_installed_atomically_at_NEWLEADER()
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(Z(1, 5), accepted: 1, current: 1);
        link.Receive("LeaderInfo 0x300000000 00010000");
        link.TakeSent();
        link.Receive("Snapshot 0x200000007");
        TransferCommand load = Assert.Single(script.Transfers);
        Assert.Equal((TransferKind.LoadSnapshot, Z(2, 7)), (load.Kind, load.UpTo));
        script.DiskCommandExecutor.Clear();
        script.RunIteration(core => core.SnapshotLoaded(link.Link));

        // An Apache snapshot may already contain some of the following entries. The follower skips those.
        link.Receive(CoreScript.Packet("Proposal", Z(2, 7)), "Commit 0x200000007", CoreScript.Packet("Proposal", Z(2, 8)), "Commit 0x200000008");
        Assert.Empty(script.DiskCommandExecutor);
        Assert.Equal(Z(1, 5), script.Core.History.Last);
        link.Receive("NewLeader 0x300000000");
        Assert.Equal([DiskCommandKind.InstallSnapshot, DiskCommandKind.SaveEpochs], script.DiskCommandExecutor.Select(static command => command.Kind));
        Assert.Equal([Z(2, 8)], script.DiskCommandExecutor[0].Entries!.Entries.Select(static span => span.Zxid));
        Assert.Equal((Z(2, 8), Z(2, 8)), (script.DiskCommandExecutor[0].Zxid, script.Core.History.Last));
        Assert.Equal(["Ack 0x300000000"], link.TakeSent());
    }

    /// <summary>
    /// An Apache leader queues the proposals to send before it writes the snapshot, so the snapshot may already contain them.
    /// </summary>
    [Fact]
    public void Follower_tolerates_proposals_and_commits_that_its_received_snapshot_already_contains()
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(Z(1, 5), accepted: 1, current: 1);
        link.Receive("LeaderInfo 0x300000000 00010000", "Snapshot 0x20000000a");
        script.RunIteration(core => core.SnapshotLoaded(link.Link));
        for (uint i = 9; i <= 11; i++)
            link.Receive(CoreScript.Packet("Proposal", Z(2, i)));
        link.Receive("Commit 0x200000009");
        Assert.False(link.IsClosed);
        link.Receive("NewLeader 0x300000000", "Commit 0x20000000a", "Commit 0x20000000b", "UpToDate -1");
        Assert.True(script.Core.Status.IsEstablished);
        Assert.Equal([Z(2, 11)], script.Delivered.Select(static entry => entry.Zxid));
    }

    [Fact]
    public void Follower_discards_a_received_snapshot_if_its_link_to_the_leader_is_lost()
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(Z(1, 5), accepted: 1, current: 1);
        link.Receive("LeaderInfo 0x300000000 00010000", "Snapshot 0x200000007");
        script.RunIteration(core => core.Lost(link.Link));
        Assert.Equal(TransferKind.DiscardSnapshot, script.Transfers[^1].Kind);
        Assert.Equal(Z(1, 5), script.Core.History.Last);
        Assert.DoesNotContain(script.DiskCommandExecutor, static command => command.Kind == DiskCommandKind.InstallSnapshot);
    }

    [Fact]
    public void Observer_identifies_itself_and_delivers_commits_without_acknowledging_them()
    {
        (CoreScript script, ScriptLink link) = ConnectedFollower(sid: 3, observers: 1);
        Assert.Equal(["ObserverInfo 0x0 0000000000000003000100040000000000000000"], link.TakeSent());
        link.Receive(
            "LeaderInfo 0x100000000 00010000", "Diff 0x100000001", CoreScript.Packet("Proposal", Z(1, 1)), "Commit 0x100000001",
            "NewLeader 0x100000000", CoreScript.Packet("Inform", Z(1, 2)), "UpToDate -1");
        Assert.Equal([FirstPromise, "Ack 0x100000000", "Ack 0x100000000"], link.TakeSent());
        link.Receive(CoreScript.Packet("Inform", Z(1, 3)));
        Assert.Empty(link.TakeSent());
        Assert.Equal([Z(1, 1), Z(1, 2), Z(1, 3)], script.Delivered.Select(static entry => entry.Zxid));
        link.Receive(CoreScript.Packet("Inform", Z(1, 5)));
        Assert.True(link.IsClosed);
    }

    [Fact]
    public void Follower_leaves_a_leader_that_is_silent_for_syncLimit()
    {
        (CoreScript script, ScriptLink link) = Serving();
        script.Advance(4000);
        link.Receive("Ping 0x100000000");
        script.Advance(4900);
        Assert.Equal(PeerState.Following, script.Core.Status.State);
        script.Advance(200);
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
        Assert.True(link.IsClosed);
    }

    [Fact]
    public void Unreachable_leader_causes_a_new_election()
    {
        var script = new CoreScript(sid: 1);
        script.Vote(from: 2, leader: 2);
        script.RunIteration(static core => core.LeaderUnreachable(2));
        Assert.Equal(["Following begins", "Looking begins"], script.Reported);
    }
}
