using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Leading;

/// <summary>
/// A member with a nearly full disk is suspended: it stops replicating, but reconnects if it suspects that the quorum needs it. If the
/// quorum does not, the leader suspends it again with a <c>SuspendLearner</c> packet instead of synchronizing it.
/// </summary>
public sealed class FullDiskScriptTests
{
    private const string Full = "258 -1";
    private const string HasFreeSpace = "259 -1";
    private const string SuspendLearner = "262 -1";

    [Theory]
    [InlineData("00010003", true)]
    [InlineData("00010000", false)]
    public void Follower_reports_a_full_disk_before_ACKEPOCH_and_only_to_a_Coordination_leader(string version, bool isReported)
    {
        var script = new CoreScript(sid: 1);
        script.RunIteration(static core => core.SetDiskFull(true));
        script.Vote(from: 2, leader: 2);
        ScriptLink link = script.ConnectToLeader();
        link.TakeSent();
        link.Receive($"LeaderInfo 0x100000000 {version}");
        Assert.Equal(isReported ? [Full, "AckEpoch 0x0 00000000"] : ["AckEpoch 0x0 00000000"], link.TakeSent());
    }

    [Fact]
    public void Follower_suspended_for_a_full_disk_before_it_synchronizes_remembers_its_leader()
    {
        var script = new CoreScript(sid: 1, voters: 3);
        script.RunIteration(static core => core.SetDiskFull(true));
        script.Vote(from: 2, leader: 2);
        script.Vote(from: 3, leader: 2);
        ScriptLink link = script.ConnectToLeader();
        link.Receive("LeaderInfo 0x500000000 00010003", SuspendLearner);
        Assert.True(script.Core.Status.IsSuspendedForDisk);
        Assert.True(link.IsClosed);
        Assert.Equal((PeerState.Following, 2L, 5L), (script.Core.Election.State, script.Core.Election.Current.Leader, script.Core.Election.Current.PeerEpoch));
    }

    [Fact]
    public void Leader_suspends_a_follower_with_a_full_disk_unless_the_quorum_needs_it()
    {
        (CoreScript script, ScriptLink[] links) = StartLeader(voters: 3);
        script.RunIteration(core => core.Lost(links[0].Link));
        script.Propose();
        links[1].Receive("Ack 0x100000001");
        ScriptLink again = script.AcceptLearner(isCoordination: true, sid: 1, accepted: 1);
        again.TakeSent();
        again.Receive(Full, "AckEpoch 0x0 FFFFFFFF");
        Assert.Equal([SuspendLearner], again.TakeSent());
        Assert.True(again.IsClosed);

        // Now the quorum needs this follower, so the leader synchronizes it despite its full disk.
        script.RunIteration(core => core.Lost(links[1].Link));
        again = script.AcceptLearner(isCoordination: true, sid: 1, accepted: 1);
        again.TakeSent();
        again.Receive(Full, "AckEpoch 0x100000001 FFFFFFFF");
        Assert.Contains("NewLeader 0x100000000 config", again.TakeSent());
    }

    [Fact]
    public void New_leader_does_not_synchronize_a_follower_with_a_full_disk_if_the_others_form_a_quorum()
    {
        var script = new CoreScript(sid: 5, voters: 5, last: Zxid.Create(1, 1), accepted: 1, current: 1);
        for (long sid = 1; sid < 5; sid++)
            script.Vote(from: sid, leader: 5, Zxid.Create(1, 1), epoch: 1);
        ScriptLink[] links = [.. Enumerable.Range(1, 3).Select(sid => script.AcceptLearner(isCoordination: true, sid, accepted: 1))];
        foreach (ScriptLink link in links)
            link.TakeSent();
        links[0].Receive(Full, "AckEpoch 0x0 00000000");
        links[1].Receive("AckEpoch 0x100000001 00000001");
        links[2].Receive("AckEpoch 0x100000001 00000001");
        links[1].Receive("Ack 0x200000000");
        Assert.Empty(links[0].TakeSent());
        links[2].Receive("Ack 0x200000000");
        Assert.True(script.Core.MayPropose);
        Assert.Equal([SuspendLearner], links[0].TakeSent());
    }

    [Fact]
    public void New_leader_synchronizes_a_follower_with_a_full_disk_if_no_quorum_forms_without_it_in_time()
    {
        var script = new CoreScript(sid: 3, voters: 3, last: Zxid.Create(1, 1), accepted: 1, current: 1);
        for (long sid = 1; sid < 3; sid++)
            script.Vote(from: sid, leader: 3, Zxid.Create(1, 1), epoch: 1);
        ScriptLink full = script.AcceptLearner(isCoordination: true, sid: 1, accepted: 1);
        ScriptLink other = script.AcceptLearner(isCoordination: true, sid: 2, accepted: 1);
        full.TakeSent();
        other.Receive("AckEpoch 0x100000001 00000001");
        full.Receive(Full, "AckEpoch 0x100000001 00000001");
        Assert.Empty(full.TakeSent());
        script.Advance(script.Core.Options.Tick * 2);
        Assert.Equal(["Diff 0x100000001", "NewLeader 0x200000000 config"], full.TakeSent());
    }

    [Fact]
    public void Leader_refuses_writes_after_a_byte_or_time_limit_if_its_quorum_depends_on_a_follower_with_a_full_disk()
    {
        (CoreScript script, ScriptLink[] links) = StartLeader(voters: 3, static options => options with { MaxBytesOfReserve = 100 });
        script.RunIteration(core => core.Lost(links[1].Link));
        links[0].Receive(Full);
        for (uint i = 1; i <= 3; i++)
        {
            Assert.False(script.Core.RefusesWrites);
            script.Propose();
            links[0].Receive($"Ack {Zxid.Create(1, i)}");
        }

        Assert.True(script.Core.RefusesWrites);

        (script, links) = StartLeader(voters: 3);
        script.RunIteration(core => core.Lost(links[1].Link));
        links[0].Receive(Full);
        long end = script.Now + script.Core.Options.InitMilliseconds;
        while (script.Now < end)
        {
            Assert.False(script.Core.RefusesWrites);
            script.Advance(500);
            links[0].Receive("Ping 0x100000000");
        }

        Assert.True(script.Core.RefusesWrites);
    }

    [Fact]
    public void Limit_on_bytes_written_to_a_follower_with_a_full_disk_resets_when_space_is_freed_but_not_on_reconnect()
    {
        (CoreScript script, ScriptLink[] links) = StartLeader(voters: 3, static options => options with { MaxBytesOfReserve = 100 });
        script.RunIteration(core => core.Lost(links[1].Link));
        links[0].Receive(Full);
        ScriptLink full = links[0];
        for (uint i = 1; i <= 3; i++)
        {
            script.Propose();
            full.Receive($"Ack {Zxid.Create(1, i)}");
        }

        Assert.True(script.Core.RefusesWrites);

        // The healthy follower rejoins briefly. Meanwhile, the follower with the full disk disconnects, and then it reconnects.
        ScriptLink other = ReconnectVoter(script, sid: 2, Zxid.Create(1, 3));
        Assert.False(script.Core.RefusesWrites);
        script.RunIteration(core => core.Lost(full.Link));
        script.RunIteration(core => core.Lost(other.Link));
        full = ReconnectVoter(script, sid: 1, Zxid.Create(1, 3), Full);
        Assert.True(script.Core.RefusesWrites);

        full.Receive(HasFreeSpace);
        Assert.False(script.Core.RefusesWrites);
        full.Receive(Full);
        Assert.False(script.Core.RefusesWrites);
    }

    [Fact]
    public void Leader_refuses_writes_immediately_if_every_follower_has_a_full_disk()
    {
        (CoreScript script, ScriptLink[] links) = StartLeader(voters: 3);
        links[0].Receive(Full);
        Assert.False(script.Core.RefusesWrites);

        // The leader remembers that this follower is suspended with a full disk.
        script.RunIteration(core => core.Lost(links[0].Link));
        links[1].Receive(Full);
        Assert.True(script.Core.RefusesWrites);
    }

    /// <summary>Reconnects a voter to the leader of epoch 1 with its history intact, and completes its synchronization.</summary>
    private static ScriptLink ReconnectVoter(CoreScript script, long sid, Zxid last, params string[] first)
    {
        ScriptLink link = script.AcceptLearner(isCoordination: true, sid, accepted: 1);
        link.Receive([.. first, $"AckEpoch {last} FFFFFFFF"]);
        link.Receive("Ack 0x100000000");
        script.Advance(script.Core.Options.Tick / 2);
        return link;
    }

    /// <summary>The voter with the highest ID leads epoch 1, and the others follow.</summary>
    private static (CoreScript Script, ScriptLink[] Links) StartLeader(int voters, Func<ZabOptions, ZabOptions>? options = null)
    {
        var script = new CoreScript(sid: voters, voters, options: options);
        for (long sid = 1; sid < voters; sid++)
            script.Vote(from: sid, leader: voters);
        ScriptLink[] links = [.. Enumerable.Range(1, voters - 1).Select(sid => script.AcceptLearner(isCoordination: true, sid, accepted: 0))];
        foreach (ScriptLink link in links)
            link.Receive("AckEpoch 0x0 00000000");
        foreach (ScriptLink link in links)
            link.Receive("Ack 0x100000000");
        Assert.True(script.Core.MayPropose);
        return (script, links);
    }
}
