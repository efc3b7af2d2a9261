using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Roles;

public sealed class ObserverMasterScriptTests
{
    // Session 7, request 1, sync of "/".
    private const string Sync = "Request -1 00000000000000070000000100000009000000012F";

    private static Zxid Z(int epoch, uint counter) => Zxid.Create(epoch, counter);

    /// <summary>Creates server 1 of two voters as a follower of server 2, in the epoch after <paramref name="last"/>.</summary>
    private static (CoreScript Script, ScriptLink Leader) Following(Zxid last = default, Func<ZabOptions, ZabOptions>? options = null)
    {
        int epoch = last.Epoch + 1;
        CoreScript script = Looking(last, options);
        ScriptLink leader = script.ConnectToLeader();
        leader.Receive($"LeaderInfo {Z(epoch, 0)} 00010003", $"Diff {last}", $"NewLeader {Z(epoch, 0)}", "UpToDate -1");
        leader.TakeSent();
        Assert.True(script.Core.Status.IsEstablished);
        return (script, leader);
    }

    private static CoreScript Looking(Zxid last = default, Func<ZabOptions, ZabOptions>? options = null)
    {
        ZabOptions Adapt(ZabOptions some) => (options?.Invoke(some) ?? some) with { HasObserverMasters = true };
        var script = new CoreScript(sid: 1, voters: 2, observers: 3, last, last.Epoch, last.Epoch, Adapt);
        script.Vote(from: 2, leader: 2, last, last.Epoch);
        Assert.True(script.IsConnecting);
        return script;
    }

    private static ScriptLink AcceptLearner(CoreScript script, long sid = 3, bool isCoordination = true, int accepted = 0) =>
        script.AcceptLearner(isCoordination, sid, accepted, isObserver: true, isForObservers: true);

    private static ScriptLink Served(CoreScript script, long sid = 3, bool isCoordination = true)
    {
        ScriptLink observer = AcceptLearner(script, sid, isCoordination);
        Zxid beginning = Z(script.Core.Status.Epoch, 0);
        observer.Receive($"AckEpoch {script.Core.History.Committed} 00000000", $"Ack {beginning}", $"Ack {beginning}");
        Assert.Equal("UpToDate -1", observer.TakeSent()[^1]);
        return observer;
    }

    private static bool All(long sid) => true;

    private static void Commit(ScriptLink leader, Zxid zxid) => leader.Receive(CoreScript.Packet("Proposal", zxid), $"Commit {zxid}");

    [Fact]
    public void Observer_receives_only_committed_entries()
    {
        (CoreScript script, ScriptLink leader) = Following();
        Commit(leader, Z(1, 1));
        leader.Receive(CoreScript.Packet("Proposal", Z(1, 2)));
        ScriptLink observer = AcceptLearner(script);
        Assert.Equal(["LeaderInfo 0x100000000 00010003"], observer.TakeSent());
        observer.Receive("AckEpoch 0x100000000 FFFFFFFF");
        Assert.Equal(["Diff 0x100000001", CoreScript.Packet("Proposal", Z(1, 1)), "Commit 0x100000001", "NewLeader 0x100000000 config"], observer.TakeSent());

        leader.Receive("Commit 0x100000002", CoreScript.Packet("Proposal", Z(1, 3)));
        Assert.Equal([CoreScript.Packet("Inform", Z(1, 2))], observer.TakeSent());
        observer.Receive("Ack 0x100000000");
        Assert.Equal(["UpToDate -1"], observer.TakeSent());
        observer.Receive("Ack 0x100000000");
        Assert.Empty(observer.TakeSent());
        leader.Receive("Commit 0x100000003");
        Assert.Equal([CoreScript.Packet("Inform", Z(1, 3))], observer.TakeSent());

        // The follower sends only acknowledgements to its leader, and no packet about the observer.
        Assert.DoesNotContain(leader.TakeSent(), static packet => !packet.StartsWith("Ack", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(0, 0u)]
    [InlineData(1, 5u)]
    public void Observer_whose_last_zxid_is_the_start_of_the_current_epoch_can_synchronize_before_that_epoch_has_a_write(int epoch, uint counter)
    {
        (CoreScript script, ScriptLink leader) = Following(Z(epoch, counter));
        ScriptLink observer = AcceptLearner(script, accepted: epoch + 1);
        observer.TakeSent();
        observer.Receive($"AckEpoch {Z(epoch + 1, 0)} FFFFFFFF");
        Assert.Equal([$"Diff {Z(epoch, counter)}", $"NewLeader {Z(epoch + 1, 0)} config"], observer.TakeSent());
        Commit(leader, Z(epoch + 1, 1));
        Assert.Equal([CoreScript.Packet("Inform", Z(epoch + 1, 1))], observer.TakeSent());
    }

    [Fact]
    public void Observer_master_announces_the_Apache_protocol_version_under_an_Apache_leader()
    {
        CoreScript script = Looking();
        ScriptLink leader = script.ConnectToLeader();
        leader.Receive("LeaderInfo 0x100000000 00010000", "Diff 0x0", "NewLeader 0x100000000", "UpToDate -1");
        Assert.Equal(["LeaderInfo 0x100000000 00010000"], AcceptLearner(script).TakeSent());
    }

    [Fact]
    public void Observer_that_connects_early_waits_until_its_master_serves()
    {
        CoreScript script = Looking();
        ScriptLink leader = script.ConnectToLeader();
        ScriptLink observer = AcceptLearner(script);
        leader.Receive("LeaderInfo 0x100000000 00010003", "Diff 0x0", "NewLeader 0x100000000");
        Assert.Empty(observer.TakeSent());
        leader.Receive("UpToDate -1");
        Assert.Equal(["LeaderInfo 0x100000000 00010003"], observer.TakeSent());

        ScriptLink late = AcceptLearner(Looking());
        Assert.False(late.IsClosed);
    }

    [Fact]
    public void Follower_can_connect_during_an_election_even_if_waiting_observers_have_reached_their_connection_limit()
    {
        CoreScript script = new(sid: 3, voters: 3, observers: 1, options: static options => options with { HasObserverMasters = true });
        ScriptLink[] outsiders = [.. Enumerable.Range(300, 256).Select(sid => AcceptLearner(script, sid))];
        Assert.Equal((false, true), (outsiders[254].IsClosed, outsiders[255].IsClosed));
        ScriptLink follower = script.AcceptLearner(isCoordination: true, sid: 1, accepted: 0);
        Assert.False(follower.IsClosed);
        script.Vote(from: 1, leader: 3);
        script.Vote(from: 2, leader: 3);
        Assert.Equal(PeerState.Leading, script.Core.Status.State);
        Assert.Equal((true, false), (outsiders[0].IsClosed, follower.IsClosed));
    }

    [Fact]
    public void Observer_master_relays_sync_and_revalidation_responses_after_the_commits_that_precede_them()
    {
        (CoreScript script, ScriptLink leader) = Following();
        ScriptLink observer = Served(script);
        script.RunIteration(static core => core.TryForward(new ForwardedRequestHeader(8, 1, OpCode.Sync), [0, 0, 0, 1, 0x2F], null));
        script.RunIteration(static core => core.TryAskRevalidation(new RevalidateRequest(8, 1000)));
        observer.Receive(Sync, "Revalidate -1 0000000000000007000003E8");
        Assert.Equal(
            [
                "Request -1 00000000000000080000000100000009000000012F", "Revalidate -1 0000000000000008000003E8", Sync,
                "Revalidate -1 0000000000000007000003E8",
            ],
            leader.TakeSent());

        script.Reported.Clear();
        leader.Receive("Sync 0x0", "Revalidate -1 000000000000000801");
        Assert.Equal(["sync answered", "revalidated 8 True"], script.Reported);
        Assert.Empty(observer.TakeSent());
        leader.ReceiveTogether(CoreScript.Packet("Proposal", Z(1, 1)), "Commit 0x100000001", "Sync 0x0");
        leader.ReceiveTogether(CoreScript.Packet("Proposal", Z(1, 2)), "Commit 0x100000002", "Revalidate -1 000000000000000701");
        Assert.Equal(
            [CoreScript.Packet("Inform", Z(1, 1)), "Sync 0x0", CoreScript.Packet("Inform", Z(1, 2)), "Revalidate -1 000000000000000701"], observer.TakeSent());
        Assert.Equal(2, script.Reported.Count);
    }

    /// <summary>
    /// A Coordination leader uses the zxid to detect a delayed request that a client sent before it moved to another server. An Apache
    /// leader ignores the field.
    /// </summary>
    [Theory]
    [InlineData("00010003", "0x100000005")]
    [InlineData("00010000", "-1")]
    public void Forwarded_requests_carry_their_zxid_only_to_a_Coordination_leader(string version, string reported)
    {
        CoreScript script = Looking();
        ScriptLink leader = script.ConnectToLeader();
        leader.Receive($"LeaderInfo 0x100000000 {version}", "Diff 0x0", "NewLeader 0x100000000", "UpToDate -1");
        ScriptLink observer = Served(script);
        leader.TakeSent();
        const string Write = "00000000000000070000000200000005AA";
        script.RunIteration(static core => core.TryForward(new ForwardedRequestHeader(7, 2, OpCode.SetData), [0xAA], null, Z(1, 5)));
        observer.Receive($"Request 0x100000005 {Write}");
        Assert.Equal([$"Request {reported} {Write}", $"Request {reported} {Write}"], leader.TakeSent());
    }

    /// <summary>
    /// Responses can arrive out of order because a Coordination leader confirms a live session immediately, but asks a quorum before it
    /// reports an expired one.
    /// </summary>
    [Fact]
    public void Observer_master_routes_revalidation_responses_correctly_even_if_they_arrive_out_of_order()
    {
        (CoreScript script, ScriptLink leader) = Following();
        ScriptLink observer = Served(script);
        observer.Receive("Revalidate -1 0000000000000007000003E8");
        script.RunIteration(static core => core.TryAskRevalidation(new RevalidateRequest(8, 1000)));

        // A client moves from the observer to this server. Responses for the same session keep their order.
        observer.Receive("Revalidate -1 0000000000000009000003E8");
        script.RunIteration(static core => core.TryAskRevalidation(new RevalidateRequest(9, 1000)));
        script.Reported.Clear();
        leader.Receive("Revalidate -1 000000000000000801");
        Assert.Equal(["revalidated 8 True"], script.Reported);
        Assert.Empty(observer.TakeSent());
        leader.Receive("Revalidate -1 000000000000000901");
        Assert.Equal(["Revalidate -1 000000000000000901"], observer.TakeSent());
        leader.Receive("Revalidate -1 000000000000000901", "Revalidate -1 000000000000000700");
        Assert.Equal(["Revalidate -1 000000000000000700"], observer.TakeSent());
        Assert.Equal(["revalidated 8 True", "revalidated 9 True"], script.Reported);
    }

    [Fact]
    public void Requests_and_revalidations_from_an_Apache_observer_wait_for_its_pending_sync()
    {
        (CoreScript script, ScriptLink leader) = Following();
        ScriptLink observer = Served(script, isCoordination: false);
        const string Write = "Request -1 00000000000000070000000200000002000000022F61FFFFFFFF";
        const string Question = "Revalidate -1 0000000000000007000003E8";
        observer.Receive(Sync, Write, Question);
        Assert.Equal([Sync], leader.TakeSent());
        leader.Receive("Sync 0x0");
        Assert.Equal([Write, Question], leader.TakeSent());
    }

    [Fact]
    public void Malformed_request_closes_only_the_observers_link()
    {
        (CoreScript script, ScriptLink leader) = Following();
        ScriptLink observer = Served(script, isCoordination: false);
        ScriptLink other = Served(script, sid: 4);
        observer.Receive(Sync, "Request -1");
        Assert.Equal(LinkCloseReason.Violation, observer.Link.Close);
        leader.Receive("Sync 0x0");
        Assert.Equal((false, false, PeerState.Following), (leader.IsClosed, other.IsClosed, script.Core.Status.State));
    }

    [Fact]
    public void Observer_master_waits_for_an_observer_that_is_ahead_and_truncates_a_diverged_observer()
    {
        (CoreScript script, ScriptLink leader) = Following(Z(1, 3));
        Commit(leader, Z(2, 1));
        ScriptLink ahead = AcceptLearner(script, sid: 3);
        ahead.TakeSent();
        ahead.Receive("AckEpoch 0x200000002 FFFFFFFF");
        Assert.Empty(ahead.TakeSent());
        Commit(leader, Z(2, 2));
        Assert.Equal(["Diff 0x200000002", "NewLeader 0x200000000 config"], ahead.TakeSent());

        (script, _) = Following(Z(1, 3));
        ScriptLink astray = AcceptLearner(script, sid: 4);
        astray.TakeSent();
        astray.Receive("AckEpoch 0x100000005 00000001");
        Assert.Equal(["Truncate 0x100000003", "NewLeader 0x200000000 config"], astray.TakeSent());
    }

    [Fact]
    public void Observer_master_rejects_a_learner_that_is_a_voter_or_has_a_higher_epoch_or_exceeds_MaxObservers()
    {
        (CoreScript script, _) = Following(options: static options => options with { MaxObservers = 2 });
        ScriptLink first = Served(script, sid: 3);
        ScriptLink second = Served(script, sid: 4);
        Assert.True(AcceptLearner(script, sid: 5).IsClosed);
        ScriptLink again = AcceptLearner(script, sid: 4);
        Assert.Equal((false, true, false), (first.IsClosed, second.IsClosed, again.IsClosed));
        Assert.True(script.AcceptLearner(isCoordination: true, sid: 6, accepted: 0, isObserver: false, isForObservers: true).IsClosed);
        Assert.True(AcceptLearner(script, sid: 3, accepted: 2).IsClosed);
    }

    [Fact]
    public void Observer_master_drops_the_observer_with_the_largest_backlog_when_their_total_exceeds_the_limit()
    {
        (CoreScript script, ScriptLink leader) = Following(options: static options => options with { MaxObserversBytes = 2000 });
        ScriptLink[] observers = [Served(script, sid: 3), Served(script, sid: 4), Served(script, sid: 5)];
        int waiting = 0;
        for (uint i = 1; !observers[2].IsClosed; i++)
        {
            Assert.True(waiting <= 2000);
            observers[0].TakeSent();
            if (i > 3)
                observers[1].TakeSent();
            Commit(leader, Z(1, i));
            if (Waiting() > 2000)
            {
                // The observer master gives observers one tick to read their queued packets before it disconnects any.
                Assert.DoesNotContain(observers, static observer => observer.IsClosed);
                script.Advance(1000);
                leader.Receive("Ping 0x100000000");
                script.Advance(500);
            }

            waiting = Waiting();
        }

        int Waiting() => observers.Sum(static observer => observer.Link.Output.Length);

        Assert.Equal((false, false, 0), (observers[0].IsClosed, observers[1].IsClosed, observers[2].Link.Output.Length));

        // A new observer is not synchronized while others have a backlog.
        observers[0].TakeSent();
        observers[1].TakeSent();
        observers[1].Link.Unsent = 1001;
        ScriptLink late = AcceptLearner(script, sid: 6);
        late.TakeSent();
        late.Receive("AckEpoch 0x0 00000000");
        Assert.Empty(script.Transfers);
        observers[1].Link.Unsent = 0;
        leader.Receive("Ping 0x100000000");
        script.Advance(500);
        Assert.Single(script.Transfers);
    }

    [Fact]
    public void Silent_observer_is_disconnected_and_a_responsive_one_stays()
    {
        (CoreScript script, ScriptLink leader) = Following();
        ScriptLink silent = Served(script, sid: 3);
        ScriptLink active = Served(script, sid: 4);
        for (int i = 0; i < 12; i++)
        {
            leader.Receive("Ping 0x100000000");
            script.Advance(500);
            Assert.Equal(["Ping 0x0"], active.TakeSent());
            active.Receive("Ping 0x0 0000000000000007000003E8");
        }

        Assert.Equal((true, false), (silent.IsClosed, active.IsClosed));
        Assert.Contains("touches 0000000000000007000003E8", script.Reported);
        Assert.Equal(PeerState.Following, script.Core.Status.State);
    }

    [Fact]
    public void Observer_master_disconnects_observers_on_a_leader_change_and_announces_a_graceful_transfer()
    {
        (CoreScript script, ScriptLink leader) = Following();
        ScriptLink observer = Served(script);
        script.RunIteration(core => core.Lost(leader.Link));
        Assert.True(observer.IsClosed);
        Assert.Empty(observer.TakeSent());

        (script, leader) = Following();
        observer = Served(script);
        leader.ReceiveTogether(CoreScript.Packet("Proposal", Z(1, 1)), "Commit 0x100000001", "256 -1 0000000000000001");
        Assert.Equal([CoreScript.Packet("Inform", Z(1, 1)), "256 -1 0000000000000001"], observer.TakeSent());
        Assert.True(observer.IsClosed);
    }

    [Fact]
    public void Observer_tries_each_follower_as_its_observer_master_before_it_falls_back_to_the_leader()
    {
        QuorumConfiguration configuration = new SimulatedEnsemble(4, 1).Configuration;
        var choice = new MasterChoice(own: 5);
        List<long?> tried = [];
        for (int i = 0; i < 5; i++)
        {
            tried.Add(choice.Next(configuration, leader: 2, All));
            choice.Fail();
        }

        Assert.Equal(new long?[] { 1, 3, 4 }, tried[..3].Order());
        Assert.Null(tried[3]);
        Assert.NotNull(tried[4]);

        // The observer falls back to the leader only after consecutive failures, so a success resets the failure count.
        choice.Succeed();
        for (int i = 0; i < 8; i++)
        {
            Assert.NotNull(choice.Next(configuration, leader: 2, All));
            choice.Fail();
            choice.Succeed();
        }

        // Losing an observer master after a successful connection does not count as a failed attempt. The observer skips unreachable
        // servers.
        long? served = choice.Next(configuration, leader: 2, All);
        choice.RotateMaster();
        Assert.NotEqual(served, choice.Next(configuration, leader: 2, All));
        Assert.Equal(4, choice.Next(configuration, leader: 2, static sid => sid == 4));
        Assert.Null(choice.Next(configuration, leader: 2, static _ => false));

        Assert.Null(choice.Next(new SimulatedEnsemble(1, 1).Configuration, leader: 1, All));
        Assert.NotEqual(new MasterChoice(own: 6).Next(configuration, leader: 2, All), new MasterChoice(own: 7).Next(configuration, leader: 2, All));
    }
}
