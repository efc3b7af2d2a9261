using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Consensus.Roles;

/// <summary>
/// A member's current role. Only <see cref="ZabPeer"/> enters and leaves roles, and it documents the inputs. A role that has asked for
/// another role must change nothing afterward.
/// </summary>
internal abstract class Role(ZabPeer peer)
{
    /// <summary>The state that election notifications report.</summary>
    public abstract PeerState State { get; }

    /// <summary>When <see cref="Tick"/> is next due.</summary>
    public abstract long NextTickAt { get; }

    protected ZabPeer Peer { get; } = peer;

    protected PeerContext Context => Peer.Context;

    public abstract void Enter();

    /// <summary>Closes the role's links.</summary>
    public abstract void Leave();

    /// <summary>Handles a packet on an open link.</summary>
    /// <exception cref="JuteFormatException">The packet's data is malformed.</exception>
    public abstract void Receive(PeerLink link, in QuorumPacketView packet);

    /// <summary>Forgets a closed link.</summary>
    public abstract void Lost(PeerLink link);

    public abstract void Tick();

    /// <summary>Admits a learner that has identified itself.</summary>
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

    /// <summary>Continues with a learner to which log files or a snapshot were sent.</summary>
    public virtual void TransferDone(PeerLink link, Zxid upTo)
    {
    }

    public virtual void CompleteIteration()
    {
    }

    /// <summary>
    /// Whether a peer's epoch is plausible. Epochs end at 2^31, so accepting an arbitrary one could leave none for later leaders.
    /// </summary>
    protected bool IsPlausible(long sid, int epoch)
    {
        if (epoch - (long)Peer.Epochs.Accepted <= Peer.Options.MaxEpochJump)
            return true;

        Context.Note(
            PeerTraceKind.ImplausibleEpoch, sid, $"it reports epoch {epoch}, but this server has accepted epoch {Peer.Epochs.Accepted}");
        return false;
    }
}
