using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Consensus.Roles;

/// <summary>
/// The base class of a member's roles, such as leader or follower. <see cref="ZabPeer"/> forwards its inputs to the current role and
/// documents them. Only that class switches roles. A role that has asked for a switch must not change any state afterward.
/// </summary>
internal abstract class Role(ZabPeer peer)
{
    /// <summary>The state that election notifications report.</summary>
    public abstract PeerState State { get; }

    public abstract long NextTickAt { get; }

    public virtual bool IsInContact => false;

    protected ZabPeer Peer { get; } = peer;

    protected PeerContext Context => Peer.Context;

    public abstract void Enter();

    public abstract void Leave();

    /// <summary>Handles a packet on an open link.</summary>
    /// <exception cref="JuteFormatException">The packet's data is malformed.</exception>
    public abstract void Receive(PeerLink link, in QuorumPacketView packet);

    public abstract void Lost(PeerLink link);

    public abstract void Tick();

    public virtual void Arrived(PeerLink link)
    {
    }

    public virtual void LeaderReached(PeerLink link) => Context.Close(link, LinkCloseReason.RoleChanged);

    public virtual void LeaderUnreachable(long sid)
    {
    }

    public virtual void Persisted()
    {
    }

    public virtual void EpochsSaved()
    {
    }

    /// <summary>Handles a completed truncation or snapshot installation.</summary>
    public virtual void Truncated()
    {
    }

    public virtual void TruncationFailed()
    {
    }

    public virtual void BytesArrived(PeerLink link)
    {
    }

    public virtual void SnapshotLoaded(PeerLink link, in IdentityView identity)
    {
    }

    public virtual void HistoryLocated(PeerLink link, Zxid? start)
    {
    }

    /// <summary>Continues synchronizing a learner after a snapshot or entries from the log files were sent to it.</summary>
    public virtual void TransferDone(PeerLink link, Zxid upTo)
    {
    }

    public virtual void CompleteIteration()
    {
    }

    /// <summary>
    /// Whether a peer's epoch is at most <see cref="ZabOptions.MaxEpochJump"/> above this server's. Epochs end at 2^31 - 1, so accepting
    /// one huge value could leave no epochs for future leaders.
    /// </summary>
    protected bool IsPlausible(long sid, int epoch)
    {
        if (epoch - (long)Peer.Epochs.Accepted <= Peer.Options.MaxEpochJump)
            return true;

        Context.Note(
            PeerTraceKind.ImplausibleEpoch, sid, Invariant($"it reports epoch {epoch}, but this server has accepted epoch {Peer.Epochs.Accepted}"));
        return false;
    }
}
