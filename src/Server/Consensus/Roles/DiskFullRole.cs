using Coordination.Protocol;

namespace Coordination.Server.Consensus.Roles;

/// <summary>
/// The role of a member that has stopped replicating because its disk is nearly full and the others form a quorum without it. More commits
/// would fill the disk, and a failed log write stops the server. The member resumes when it has free space, its leader is lost, or another
/// voter cannot rejoin that leader.
/// </summary>
/// <remarks>
/// This member's election notifications still report FOLLOWING, so that a follower that has only lost its link sees a quorum for the leader
/// and rejoins. Otherwise, in an ensemble of three, the two LOOKING members would depose the leader.
/// </remarks>
internal sealed class DiskFullRole(ZabPeer peer) : Role(peer)
{
    // The election round of each looking voter, and when it was first seen.
    private readonly Dictionary<long, (long Round, long Since)> _looking = [];

    public override PeerState State => PeerState.Looking;

    public override long NextTickAt => long.MaxValue;

    public override void Enter()
    {
    }

    public override void Leave()
    {
    }

    public override void Receive(PeerLink link, in QuorumPacketView packet) =>
        Peer.Violation(link, $"unexpected {packet.Type} packet while this server is waiting for free disk space");

    public override void Lost(PeerLink link)
    {
    }

    public override void Tick()
    {
    }

    public void Observe(long sid, in ElectionNotification notification)
    {
        if (Peer.Election.FindNewer(notification) is { } newer)
            Peer.BecomeLooking(Invariant($"server {sid} has a newer configuration (version {newer.Version:x})"));
        else if (notification.State == PeerState.Looking && Peer.Membership.IsVoter(sid) && IsNeededBy(sid, notification.Round))
            Peer.BecomeLooking(Invariant($"server {sid} started an election"));
    }

    public void HandleUnreachable(long sid)
    {
        // Forget the voter's round, because its round numbers start over if it has restarted.
        _looking.Remove(sid);
        if (sid == Leader)
            Peer.BecomeLooking(Invariant($"leader {sid} is unreachable"));
    }

    private long Leader => Peer.Election.Current.Leader;

    /// <summary>
    /// Whether a LOOKING voter needs this member's vote. It does if it was the leader, or has not managed to rejoin the leader.
    /// </summary>
    private bool IsNeededBy(long sid, long round)
    {
        if (sid == Leader)
            return true;
        if (_looking.TryGetValue(sid, out (long Round, long Since) known) && known.Round == round)
            return Peer.Now >= known.Since + Peer.Options.MinNotificationInterval;

        _looking[sid] = (round, Peer.Now);
        return false;
    }
}
