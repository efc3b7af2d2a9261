using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Roles;

/// <summary>Server 1 is suspended for a nearly full disk, and server 2 is its leader.</summary>
public sealed class SuspendedMemberTests
{
    private readonly CoreScript _script = new(sid: 1, voters: 3, options: static options => options with { ReconfigEnabled = true });

    public SuspendedMemberTests()
    {
        _script.Vote(from: 2, leader: 2);
        _script.Vote(from: 3, leader: 2);
        ScriptLink link = _script.ConnectToLeader();
        link.Receive("LeaderInfo 0x100000000 00010003", "Diff 0x0", "NewLeader 0x100000000", "UpToDate -1");
        _script.RunIteration(static core => core.SetDiskFull(true));
        link.Receive($"{(int)ExtensionPackets.SuspendLearner} -1");
        Assert.True(_script.Core.Status.IsSuspendedForDisk);
        _script.Network.Clear();
    }

    [Fact]
    public void Member_suspended_for_a_full_disk_resumes_only_if_another_voter_stays_in_LOOKING()
    {
        SendLookingVote(3, round: 2);
        SendLookingVote(3, round: 2);
        Assert.True(_script.Core.Status.IsSuspendedForDisk);
        Assert.All(_script.Network, static command => Assert.Equal((3L, PeerState.Following, 2L), (command.Sid, command.Notification.State, command.Notification.Leader)));
        Assert.NotEmpty(_script.Network);

        // A LOOKING notification a minute later belongs to a separate election, so the member stays suspended.
        _script.Now += 60_000;
        SendLookingVote(3, round: 3);
        Assert.True(_script.Core.Status.IsSuspendedForDisk);
        _script.Now += _script.Core.Options.MinNotificationInterval;
        SendLookingVote(3, round: 3);
        Assert.False(_script.Core.Status.IsSuspendedForDisk);
    }

    [Fact]
    public void Member_suspended_for_a_full_disk_resumes_when_its_leader_enters_LOOKING()
    {
        SendLookingVote(2, round: 2);
        Assert.False(_script.Core.Status.IsSuspendedForDisk);
    }

    [Fact]
    public void Member_suspended_for_a_full_disk_resumes_when_its_leader_becomes_unreachable()
    {
        _script.RunIteration(static core => core.SetReachable(3, false));
        Assert.True(_script.Core.Status.IsSuspendedForDisk);
        _script.RunIteration(static core => core.SetReachable(2, false));
        Assert.False(_script.Core.Status.IsSuspendedForDisk);
    }

    [Fact]
    public void Member_suspended_for_a_full_disk_resumes_when_a_new_voter_sends_a_newer_configuration()
    {
        SendLookingVote(4, round: 2);
        Assert.True(_script.Core.Status.IsSuspendedForDisk);
        SendLookingVote(4, round: 2, new QuorumConfiguration(new SimulatedEnsemble(4).Configuration.Members, 7).ToString());
        Assert.False(_script.Core.Status.IsSuspendedForDisk);
        Assert.Equal(7, _script.Core.Membership.Committed.Version);
    }

    private void SendLookingVote(long sid, long round, string configuration = "version=0") => _script.RunIteration(core => core.Receive(
        sid, new ElectionNotification(PeerState.Looking, sid, default, round, 1, ElectionNotification.CurrentVersion, configuration)));
}
