using Coordination.Protocol;
using Coordination.Server.Consensus.Election;

namespace Coordination.Server.Consensus.Roles;

/// <summary>
/// Waits until no disk operation is in flight, and then runs an election. The wait ensures that the zxid in this server's vote survives a
/// crash (ZOOKEEPER-2845, 4712, 4882).
/// </summary>
internal sealed class LookingRole(ZabPeer peer, ElectionOutcome? appointed = null) : Role(peer)
{
    // Each voter's latest notification that arrived before this server started its election.
    private readonly SortedDictionary<long, ElectionNotification> _early = [];
    private bool _isElecting;

    private long _beginsAt = long.MaxValue;

    public override PeerState State => PeerState.Looking;

    public override long NextTickAt => Math.Min(Peer.Admission.NextTickAt, _isElecting ? Peer.Election.NextTickAt : _beginsAt);

    public override void Enter()
    {
        Peer.Statistics.Elections++;
        ElectWhenDiskIsIdle();
    }

    public override void Leave()
    {
    }

    public override void Receive(PeerLink link, in QuorumPacketView packet) =>
        Peer.Violation(link, $"unexpected {packet.Type} packet during an election");

    public override void Lost(PeerLink link)
    {
    }

    public override void Persisted() => ElectWhenDiskIsIdle();

    public override void EpochsSaved() => ElectWhenDiskIsIdle();

    public override void Truncated() => ElectWhenDiskIsIdle();

    public override void TruncationFailed() => ElectWhenDiskIsIdle();

    public override void Tick()
    {
        Peer.Admission.CloseOverdue();
        if (_isElecting)
            Peer.Election.Tick(Peer.Now);
        else
            ElectWhenDiskIsIdle();
    }

    public bool IsElecting => _isElecting;

    public void Receive(long sid, in ElectionNotification notification)
    {
        if (_isElecting)
            Peer.Election.Receive(sid, notification, Peer.Now);
        else if (Peer.Membership.IsVoter(sid))
            _early[sid] = notification;
    }

    private void ElectWhenDiskIsIdle()
    {
        if (_isElecting || !Peer.Log.IsDiskIdle)
            return;

        _beginsAt = Peer.Now < Peer.Attempts.NextElectionAt ? Peer.Attempts.NextElectionAt : long.MaxValue;
        if (_beginsAt != long.MaxValue)
            return;

        // If the log has an entry of a later epoch, the server crashed before saving that epoch as current (ZOOKEEPER-1653). Saving it now
        // is safe, because the log also has all history before that epoch.
        int epoch = Peer.History.Last.Epoch;
        if (epoch > Peer.Epochs.Current)
        {
            Peer.Epochs.Save(Math.Max(epoch, Peer.Epochs.Accepted), epoch);
            return;
        }

        _isElecting = true;
        if (appointed is null)
            Peer.BeginElection();
        else
            Peer.Election.Appoint(appointed.State, appointed.Vote, Peer.Membership.ToElectorate());
        foreach ((long sid, ElectionNotification notification) in _early)
            Peer.Election.Receive(sid, notification, Peer.Now);
        _early.Clear();
    }
}
