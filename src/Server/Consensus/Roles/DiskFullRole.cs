using Coordination.Protocol;

namespace Coordination.Server.Consensus.Roles;

/// <summary>
/// Pauses a member whose disk is nearly full while the others form a quorum. Their commits would fill the disk, and a failed log write
/// stops the server. The member returns when it has free space, when its leader is lost, or when another voter cannot rejoin that leader.
/// </summary>
/// <remarks>
/// In elections it still reports that it follows. With that report and the leader's own, a follower that has only lost its link finds a
/// quorum to join. Otherwise two looking members would depose the leader of three.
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

    /// <summary>Handles an election notification.</summary>
    public void Observe(long sid, in ElectionNotification notification)
    {
        if (Peer.Election.FindNewer(notification) is { } newer)
            Peer.BecomeLooking($"server {sid} has a newer configuration (version {newer.Version:x})");
        else if (notification.State == PeerState.Looking && Peer.Membership.IsVoter(sid) && IsNeededBy(sid, notification.Round))
            Peer.BecomeLooking($"server {sid} started an election");
    }

    /// <summary>Handles an unreachable election port.</summary>
    public void HandleUnreachable(long sid)
    {
        // A restarted voter counts its rounds from the beginning.
        _looking.Remove(sid);
        if (sid == Leader)
            Peer.BecomeLooking($"leader {sid} is unreachable");
    }

    private long Leader => Peer.Election.Current.Leader;

    /// <summary>Whether the looking voter is the leader, or keeps sending its vote although it was told of the leader.</summary>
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
