using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Replication;

/// <summary>The server's role, and the requests that it can accept now. A standalone server always serves and leads.</summary>
internal sealed class ServingState(ReplicaContext context)
{
    /// <summary>The role that the consensus protocol last reported for this server.</summary>
    public PeerStatus Status { get; set; } = new(PeerState.Looking, -1, 0, false, default);

    /// <summary>Whether the leader is established and the tree has caught up with it.</summary>
    public bool IsServing { get; private set; } = context.IsStandalone;

    public bool IsLeading { get; private set; } = context.IsStandalone;

    /// <summary>Whether this member has no leader and serves only reads.</summary>
    public bool IsReadOnly { get; set; }

    /// <summary>Whether this server is about to stop, and sends clients a <see cref="StopNotice"/>.</summary>
    public bool HasAnnouncedStop { get; set; }

    /// <summary>Whether this server leads and can propose now. It cannot during a leadership transfer or at the end of an epoch.</summary>
    public bool MayPropose => IsLeading && context.Peer.MayPropose;

    /// <summary>Whether a client's write can be proposed or forwarded now.</summary>
    public bool CanAcceptWrites => IsServing && (!IsLeading || MayPropose);

    /// <summary>Whether clients should send a <see cref="QueueEntry"/>. Otherwise they create and delete the parents of locks themselves.</summary>
    public bool OffersEntries => context.Options.DeletesIdleParents && (context.IsStandalone || Status.SharedVersion >= LearnerInfo.QueueEntryVersion);

    /// <summary>Whether this server may accept clients. False only on a leader that has <c>leaderServes</c> turned off.</summary>
    public bool MayServe => !IsLeading || context.Options.LeaderServes;

    /// <summary>
    /// Whether writes are rejected for lack of disk space, so that the reserved space stays available for opening and closing sessions. An
    /// ensemble rejects writes when the members that still have free space do not form a quorum. A rejected write takes no zxid, because
    /// logging it would use up the reserved space.
    /// </summary>
    public bool RefusesWrites => context.Peer.RefusesWrites;

    /// <summary>Whether the disk has more free space than closing all sessions would need. Set it at the start of an iteration.</summary>
    public bool HasSpaceForSessions { get; set; } = true;

    /// <summary>Starts serving in the role of <see cref="Status"/>.</summary>
    public void Start()
    {
        Debug.Assert(Status.IsEstablished && !IsReadOnly, "Serving needs an established leader, which ends read-only mode.");
        IsServing = true;
        IsLeading = Status.State == PeerState.Leading;
    }

    public void Stop() => IsServing = IsLeading = false;
}
