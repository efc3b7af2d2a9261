using Coordination.Protocol;

namespace Coordination.Server.Consensus;

/// <summary>A member's role, and whether it may serve.</summary>
/// <param name="Leader">
/// The leader's id, or -1 during an election. An observer that uses an observer master keeps the id that it learned in the election.
/// </param>
/// <param name="Epoch">The leader's epoch, or 0 until established.</param>
/// <param name="IsEstablished">Whether the broadcast phase has begun, so that a leader can propose and a learner can forward.</param>
/// <param name="ServesFrom">The zxid that the tree must reach before an established member serves clients.</param>
/// <param name="LeaderIsCoordination">
/// Whether the established leader and any observer master are Coordination servers. If so, the leader checks with a quorum before it
/// answers a <c>sync</c> request, and clients can stay connected during a failover.
/// </param>
/// <param name="IsGraceful">
/// Whether the previous leader stepped down with all its proposals committed. If so, a forwarded request that is not in the history was
/// never proposed, and can be retried. Meaningful only until the new role is established.
/// </param>
/// <param name="IsSuspendedForDisk">Whether the member is paused until its disk has free space.</param>
internal readonly record struct PeerStatus(
    PeerState State, long Leader, int Epoch, bool IsEstablished, Zxid ServesFrom, bool LeaderIsCoordination = true, bool IsGraceful = false,
    bool IsSuspendedForDisk = false)
{
    /// <summary>The observer master from which this observer learns, if any.</summary>
    public long? Master { get; init; }

    /// <summary>The lowest protocol version of this member, its leader and any observer master, or 0 until established.</summary>
    public int SharedVersion { get; init; }
}

/// <summary>
/// Callbacks from consensus to the replica. While the replica is itself calling into consensus, only the queries
/// <see cref="WriteEmptyEntry"/>, <see cref="TakeTouches"/> and <see cref="FindConfiguration"/> can be called.
/// </summary>
internal interface IPeerEvents
{
    /// <summary>
    /// This member's role has changed or has become established. Requests forwarded to the previous leader get no more replies, and
    /// proposals from before the change may or may not be committed.
    /// </summary>
    void StatusChanged(in PeerStatus status);

    /// <summary>
    /// Leader or observer master: a learner has forwarded a request. The requests of one link must be answered in order. An observer master
    /// calls <see cref="Roles.FollowingRole.PassOn(PeerLink, Zxid, ReadOnlySpan{byte}, ReadOnlySpan{byte})"/>.
    /// </summary>
    void Requested(PeerLink learner, in QuorumPacketView packet);

    /// <summary>Leader or observer master: a learner has reported active sessions in a ping reply.</summary>
    void Touched(PeerLink learner, ReadOnlySpan<byte> touches);

    /// <summary>
    /// Leader or observer master: a client has reconnected to a learner. The leader replies with <see cref="ZabOutbox.RespondToRevalidation"/>,
    /// and an observer master calls <see cref="Roles.FollowingRole.PassOn(PeerLink, RevalidateRequest)"/>.
    /// </summary>
    void RevalidationAsked(PeerLink learner, RevalidateRequest request);

    /// <summary>Leader or observer master: a learner has disconnected.</summary>
    void LearnerLost(PeerLink learner);

    /// <summary>
    /// Leader: a quorum has confirmed that this server still leads, for the oldest pending <c>sync</c> of its own clients.
    /// </summary>
    void SyncConfirmed();

    /// <summary>Learner: the leader has answered the oldest forwarded <c>sync</c>, and has sent all earlier commits.</summary>
    void SyncAnswered();

    /// <summary>Learner: the leader has answered a session revalidation.</summary>
    void Revalidated(RevalidateResponse response);

    /// <summary>Learner: returns the sessions that were active since the last call.</summary>
    ReadOnlySpan<SessionTouch> TakeTouches();

    /// <summary>Serializes an error transaction, which changes nothing.</summary>
    void WriteEmptyEntry(Zxid zxid, FrameBuffer output);

    /// <summary>Returns the configuration that an entry proposes, or null. Called only if reconfiguration is enabled.</summary>
    /// <exception cref="QuorumConfigurationException">The configuration is invalid.</exception>
    QuorumConfiguration? FindConfiguration(ReadOnlySpan<byte> entry);

    /// <summary>A configuration has been committed.</summary>
    void ConfigurationActivated(QuorumConfiguration configuration);
}
