using Coordination.Protocol;
using Coordination.Server.Consensus.Election;

namespace Coordination.Server.Consensus.Roles;

/// <summary>
/// Waits until no disk operation is in flight, and then runs an election. A vote names the end of the history, which must survive a crash
/// (ZOOKEEPER-2845, 4712, 4882).
/// </summary>
internal sealed class LookingRole(ZabPeer peer, ElectionOutcome? appointed = null) : Role(peer)
{
    // Each voter's latest notification from before this server had a vote to compare it with.
    private readonly SortedDictionary<long, ElectionNotification> _early = [];
    private bool _isElecting;

    // When the pause before the election ends.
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

    /// <summary>Whether the election has started.</summary>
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

        // A log with an entry of an epoch has that epoch's whole initial history. This repairs a crash between writing the log and the
        // current epoch (ZOOKEEPER-1653).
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
