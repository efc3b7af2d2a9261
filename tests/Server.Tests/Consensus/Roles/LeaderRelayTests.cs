using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Roles;

public sealed class LeaderRelayTests
{
    // Session 7, request 1, setData.
    private const string Header = "00000000000000070000000100000005";

    private static (CoreScript Script, ScriptLink[] Followers) Established(
        bool isCoordination = true, int followers = 2, int observers = 0, Func<ZabOptions, ZabOptions>? options = null)
    {
        var script = new CoreScript(sid: followers + 1, voters: followers + 1, observers, options: options);
        for (long sid = 1; sid <= followers; sid++)
            script.Vote(from: sid, leader: followers + 1);
        ScriptLink[] links = [.. Enumerable.Range(1, followers).Select(sid => script.AcceptLearner(isCoordination, sid, accepted: 0))];
        foreach (ScriptLink link in links)
            link.Receive("AckEpoch 0x0 00000000");
        foreach (ScriptLink link in links)
            link.Receive("Ack 0x100000000", "Ack 0x100000000");

        foreach (ScriptLink link in links)
            link.TakeSent();
        Assert.True(script.Core.MayPropose);
        return (script, links);
    }

    [Fact]
    public void Sync_request_on_the_leader_completes_when_a_quorum_answers_a_ping_sent_after_it()
    {
        (CoreScript script, ScriptLink[] followers) = Established(followers: 4);
        script.RunIteration(static core => core.ConfirmSync(null));
        Assert.DoesNotContain("sync confirmed", script.Reported);
        Assert.All(followers, static follower => Assert.Equal(["Ping 0x100000000"], follower.TakeSent()));
        followers[0].Receive("Ping 0x100000000");
        Assert.DoesNotContain("sync confirmed", script.Reported);
        followers[3].Receive("Ping 0x100000000");
        Assert.Single(script.Reported, static reported => reported == "sync confirmed");
    }

    [Fact]
    public void Reply_to_a_ping_sent_before_a_sync_request_does_not_complete_that_request()
    {
        (CoreScript script, ScriptLink[] followers) = Established();
        script.Advance(500);
        script.RunIteration(static core => core.ConfirmSync(null));
        Assert.Equal(["Ping 0x100000000", "Ping 0x100000000"], followers[0].TakeSent());
        followers[0].Receive("Ping 0x100000000");
        Assert.DoesNotContain("sync confirmed", script.Reported);
        followers[0].Receive("Ping 0x100000000");
        Assert.Contains("sync confirmed", script.Reported);
    }

    [Fact]
    public void Leader_answers_a_learners_sync_request_after_sending_the_commits_that_precede_it()
    {
        (CoreScript script, ScriptLink[] followers) = Established();
        Zxid zxid = script.Propose();
        script.RunIteration(core => core.ConfirmSync(followers[0].Link));
        followers[0].TakeSent();
        followers[1].Receive("Ping 0x100000001");
        Assert.Empty(followers[0].TakeSent());
        followers[1].Receive($"Ack {zxid}");
        Assert.Equal([$"Commit {zxid}", "Sync 0x0"], followers[0].TakeSent());
    }

    [Fact]
    public void Proposal_and_commit_go_first_to_the_follower_that_forwarded_the_request()
    {
        (CoreScript script, ScriptLink[] followers) = Established();
        followers[1].Receive($"Request -1 {Header}AA");
        script.SentTo.Clear();
        Zxid zxid = script.Propose();
        Assert.Equal([2L, 1L], script.SentTo);
        followers[0].Receive($"Ack {zxid}");
        Assert.Equal([2L, 1L, 2L, 1L], script.SentTo);
    }

    [Fact]
    public void Requests_from_an_Apache_follower_wait_until_its_earlier_sync_request_completes()
    {
        (CoreScript script, ScriptLink[] followers) = Established(isCoordination: false);
        script.RunIteration(core => core.ConfirmSync(followers[0].Link));
        followers[0].Receive($"Request -1 {Header}AA", $"Request -1 {Header}BB");
        followers[1].Receive($"Request -1 {Header}CC");
        Assert.Equal([$"request {Header}CC"], script.Reported.FindAll(static reported => reported.StartsWith("request", StringComparison.Ordinal)));
        followers[1].Receive("Ping 0x100000000");
        Assert.Equal(
            [$"request {Header}CC", $"request {Header}AA", $"request {Header}BB"],
            script.Reported.FindAll(static reported => reported.StartsWith("request", StringComparison.Ordinal)));
    }

    /// <summary>
    /// One of the queued requests may create the session. A revalidation that ran first would report that session as expired.
    /// </summary>
    [Fact]
    public void Session_revalidation_does_not_overtake_queued_requests_of_an_Apache_follower()
    {
        (CoreScript script, ScriptLink[] followers) = Established(isCoordination: false);
        script.RunIteration(core => core.ConfirmSync(followers[0].Link));
        script.Reported.Clear();
        followers[0].Receive($"Request -1 {Header}AA", "Revalidate -1 000000000000000700000BB8");
        Assert.Equal(["touches 000000000000000700000BB8"], script.Reported);
        followers[1].Receive("Ping 0x100000000");
        Assert.Equal(["touches 000000000000000700000BB8", $"request {Header}AA", "revalidate 7"], script.Reported);
    }

    [Fact]
    public void Malformed_request_after_a_pending_sync_closes_only_the_senders_link()
    {
        (CoreScript script, ScriptLink[] followers) = Established(isCoordination: false);
        script.RunIteration(core => core.ConfirmSync(followers[0].Link));
        followers[0].Receive("Request -1");
        Assert.Equal(LinkCloseReason.Violation, followers[0].Link.Close);
        followers[1].Receive("Ping 0x100000000");
        Assert.False(followers[1].IsClosed);
        Assert.True(script.Core.MayPropose);
    }

    [Fact]
    public void Leader_disconnects_a_follower_whose_requests_queued_after_a_sync_exceed_the_byte_limit()
    {
        (CoreScript script, ScriptLink[] followers) = Established(isCoordination: false, options: static options => options with { MaxHeldBytes = 160 });
        script.RunIteration(core => core.ConfirmSync(followers[0].Link));
        for (int i = 0; i < 4; i++)
            followers[0].Receive($"Request -1 {Header}AABBCCDD");
        Assert.False(followers[0].IsClosed);
        followers[0].Receive($"Request -1 {Header}AABBCCDD");
        Assert.True(followers[0].IsClosed);
        followers[1].Receive("Ping 0x100000000");
        Assert.DoesNotContain(script.Reported, static reported => reported.StartsWith("request", StringComparison.Ordinal));
        Assert.True(script.Core.MayPropose);
    }

    [Fact]
    public void Leader_passes_session_activity_reports_and_revalidation_requests_from_followers_to_its_state_machine()
    {
        (CoreScript script, ScriptLink[] followers) = Established();
        script.Advance(500);
        followers[0].TakeSent();
        followers[0].Receive("Ping 0x100000000 0000000000000007000003E8", "Revalidate -1 000000000000000900000BB8");
        Assert.Contains("touches 0000000000000007000003E8", script.Reported);
        Assert.Contains("revalidate 9", script.Reported);
        script.RunIteration(core => core.Outbox.RespondToRevalidation(followers[0].Link, new RevalidateResponse(9, true)));
        Assert.Equal(["Revalidate -1 000000000000000901"], followers[0].TakeSent());
    }

    /// <summary>
    /// An Apache observer master discards a response that arrives out of order. It then waits forever for that response and discards all
    /// later ones.
    /// </summary>
    [Fact]
    public void Apache_observer_master_receives_revalidation_responses_in_request_order()
    {
        (CoreScript script, ScriptLink[] followers) = Established(
            isCoordination: false, options: static options => options with { HasObserverMasters = true });
        followers[0].Receive(
            "Revalidate -1 0000000000000007000003E8", "Revalidate -1 0000000000000008000003E8", "Revalidate -1 0000000000000007000003E8");
        foreach (long session in new[] { 7L, 7L, 8L })
            script.RunIteration(core => core.Outbox.RespondToRevalidation(followers[0].Link, new RevalidateResponse(session, true)));
        Assert.Equal(
            ["Revalidate -1 000000000000000701", "Revalidate -1 000000000000000801", "Revalidate -1 000000000000000701"], followers[0].TakeSent());
    }

    [Fact]
    public void Leader_steps_down_after_a_tick_without_a_quorum()
    {
        (CoreScript script, ScriptLink[] followers) = Established();
        script.RunIteration(core => core.Lost(followers[0].Link));
        script.Advance(3000);
        Assert.True(script.Core.MayPropose);
        script.RunIteration(core => core.Lost(followers[1].Link));
        script.Advance(1500);
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
    }

    [Fact]
    public void Leader_steps_down_immediately_when_its_voters_start_a_later_election()
    {
        (CoreScript script, ScriptLink[] followers) = Established();
        SendLookingVote(1, later: 1);
        Assert.True(script.Core.MayPropose);
        script.RunIteration(core => core.Lost(followers[0].Link));
        SendLookingVote(1, later: 1);
        SendLookingVote(2, later: 0);
        script.RunIteration(core => core.Lost(followers[1].Link));
        SendLookingVote(2, later: 0);
        Assert.True(script.Core.MayPropose);
        SendLookingVote(2, later: 1);
        Assert.Equal(PeerState.Looking, script.Core.Status.State);

        void SendLookingVote(long sid, long later) => script.RunIteration(core => core.Receive(
            sid, new ElectionNotification(PeerState.Looking, sid, default, core.Election.Round + later, 1, ElectionNotification.CurrentVersion, "version=0")));
    }

    [Fact]
    public void Leader_disconnects_a_learner_that_is_silent_or_stops_acknowledging()
    {
        (CoreScript script, ScriptLink[] followers) = Established();
        script.Propose();
        for (int i = 0; i < 6; i++)
        {
            script.Advance(1000);
            followers[0].Receive("Ping 0x100000001");
            followers[1].Receive("Ping 0x100000001", "Ack 0x100000001");
        }

        Assert.True(followers[0].IsClosed);
        Assert.False(followers[1].IsClosed);
        for (int i = 0; i < 6; i++)
            script.Advance(1000);
        Assert.True(followers[1].IsClosed);
    }

    [Fact]
    public void Leader_without_followers_steps_down_after_initLimit()
    {
        var script = new CoreScript(sid: 2);
        script.Vote(from: 1, leader: 2);
        script.Advance(9900);
        Assert.Equal(PeerState.Leading, script.Core.Status.State);
        script.Advance(200);
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
    }

    [Fact]
    public void Learner_that_connects_during_an_election_is_dropped_unless_the_local_server_soon_becomes_leader()
    {
        var script = new CoreScript(sid: 2);
        ScriptLink early = script.AcceptLearner(isCoordination: true, sid: 1, accepted: 0);
        Assert.False(early.IsClosed);
        script.Vote(from: 1, leader: 2);
        Assert.Equal(["LeaderInfo 0x100000000 00010003"], early.TakeZab());

        var late = new CoreScript(sid: 2);
        ScriptLink left = late.AcceptLearner(isCoordination: true, sid: 1, accepted: 0);
        late.Advance(1500);
        Assert.True(left.IsClosed);

        var other = new CoreScript(sid: 1);
        ScriptLink wrong = other.AcceptLearner(isCoordination: true, sid: 2, accepted: 0);
        other.Vote(from: 2, leader: 2);
        Assert.True(wrong.IsClosed);
    }

    [Fact]
    public void Leader_persists_a_voters_higher_epoch_and_then_steps_down()
    {
        (CoreScript script, _) = Established();
        script.HoldsDisk = true;
        script.DiskCommandExecutor.Clear();
        ScriptLink ahead = script.AcceptLearner(isCoordination: true, sid: 1, accepted: 9);
        Assert.True(ahead.IsClosed);
        Assert.Equal((9, 1), (script.DiskCommandExecutor[0].AcceptedEpoch, script.DiskCommandExecutor[0].CurrentEpoch));
        Assert.Equal(PeerState.Leading, script.Core.Status.State);
        script.Release();
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
        Assert.Equal(9, script.Core.Epochs.Accepted);
    }

    [Theory]
    [InlineData(4, 9)] // not a voter
    [InlineData(1, 2_000_000_000)] // implausibly high
    public void Leader_ignores_a_higher_epoch_that_is_implausible_or_from_a_non_voter(long sid, int accepted)
    {
        (CoreScript script, _) = Established(observers: 1);
        ScriptLink ahead = script.AcceptLearner(isCoordination: true, sid, accepted, isObserver: sid == 4);
        Assert.True(ahead.IsClosed);
        script.Advance(100);
        Assert.True(script.Core.MayPropose);
        Assert.Equal(1, script.Core.Epochs.Accepted);
    }

    [Fact]
    public void Designated_successor_leads_without_an_election()
    {
        var script = new CoreScript(sid: 1, voters: 3);
        script.Vote(from: 3, leader: 3);
        script.Vote(from: 2, leader: 3);
        ScriptLink link = script.ConnectToLeader();
        link.Receive("LeaderInfo 0x100000000 00010000", "Diff 0x0", "NewLeader 0x100000000", "UpToDate -1", "256 -1 0000000000000001");
        Assert.Equal((PeerState.Leading, 1L), (script.Core.Status.State, script.Core.Status.Leader));
    }

    [Fact]
    public void Leader_starts_a_new_epoch_when_the_zxid_counter_reaches_its_limit()
    {
        (CoreScript script, ScriptLink[] followers) = Established(options: static options => options with { CounterLimit = 3 });
        Zxid last = default;
        while (script.Core.MayPropose)
        {
            last = script.Propose();
            followers[0].Receive($"Ack {last}");
        }

        Assert.Equal(3u, last.Counter);
        Assert.Equal((PeerState.Leading, 3L, false), (script.Core.Status.State, script.Core.Status.Leader, script.Core.Status.IsEstablished));
        ScriptLink[] again = [script.AcceptLearner(isCoordination: true, 1, accepted: 1), script.AcceptLearner(isCoordination: true, 2, accepted: 1)];
        again[0].Receive($"AckEpoch {last} 00000001", "Ack 0x200000000");
        Assert.Equal(Zxid.Create(2, 1), script.Propose());
    }

    [Fact]
    public void Reconfiguration_commits_only_with_a_quorum_of_both_the_old_and_the_new_members()
    {
        (CoreScript script, ScriptLink[] followers) = Established(options: static options => options with { ReconfigEnabled = true });
        ScriptLink joiner = script.AcceptLearner(isCoordination: true, sid: 4, accepted: 0);
        joiner.Receive("AckEpoch 0x0 00000000", "Ack 0x100000000", "Ack 0x100000000");
        ScriptLink second = script.AcceptLearner(isCoordination: true, sid: 5, accepted: 0);
        second.Receive("AckEpoch 0x0 00000000", "Ack 0x100000000", "Ack 0x100000000");
        Zxid before = script.Propose();
        Zxid change = before.Next;
        QuorumConfiguration five = new SimulatedEnsemble(5).Configuration.WithVersion(change.Value);
        script.RunIteration(core =>
        {
            byte[] bytes = new Entry(change, 0).ToBytes();
            core.Outbox.Log.Add(change, bytes);
            core.ProposeConfiguration(change, bytes, five);
        });
        followers[0].Receive($"Ack {before}");
        Assert.Equal(before, script.Core.LastCommitted);
        followers[0].TakeSent();
        followers[0].Receive($"Ack {change}");
        Assert.Equal(before, script.Core.LastCommitted);
        joiner.Receive($"Ack {change}");
        Assert.Equal(change, script.Core.LastCommitted);
        Assert.Equal([$"CommitAndActivate {change} 0000000000000003"], followers[0].TakeSent());
        Assert.Equal(five.Version, script.Core.Membership.Committed.Version);
        Assert.Contains($"configuration {change.Value:x}", script.Reported);
    }
}
