namespace Coordination.Protocol;

/// <summary>
/// Specifies the type of a <see cref="QuorumPacket"/> (Apache ZooKeeper <c>Leader</c>). These are all the types up to ZooKeeper 3.10.
/// </summary>
internal enum QuorumPacketType
{
    /// <summary>
    /// Learner to leader: a forwarded client request. The zxid is -1, and the data is a <see cref="ForwardedRequestHeader"/> followed by
    /// the request body.
    /// </summary>
    Request = 1,

    /// <summary>Leader to follower, or to an observer during synchronization: a transaction to log. The data is the log entry.</summary>
    Proposal = 2,

    /// <summary>
    /// Follower to leader: all transactions up to the zxid are on disk. The first acknowledgment on a connection responds to
    /// <see cref="NewLeader"/> and has a zxid counter of 0.
    /// </summary>
    Ack = 3,

    /// <summary>Leader to follower: the transaction is committed. The packet has no data.</summary>
    Commit = 4,

    /// <summary>
    /// Leader to learner: a heartbeat with the last proposed zxid. The response echoes the zxid and contains <see cref="SessionTouch"/>
    /// records.
    /// </summary>
    Ping = 5,

    /// <summary>
    /// Learner to leader: asks whether a session is still valid. The data is a <see cref="RevalidateRequest"/>, and the response contains a
    /// <see cref="RevalidateResponse"/>.
    /// </summary>
    Revalidate = 6,

    /// <summary>Leader to learner: the learner's oldest pending sync is complete. The zxid is 0, and the packet has no data.</summary>
    Sync = 7,

    /// <summary>Leader to observer: a committed transaction. The data is the log entry.</summary>
    Inform = 8,

    /// <summary>Leader to follower: commits a configuration change. The data is an <see cref="ActivationHeader"/>.</summary>
    CommitAndActivate = 9,

    /// <summary>
    /// Leader to learner: the preceding packets form the history of the new epoch. The data is the leader's last seen configuration, as
    /// text.
    /// </summary>
    NewLeader = 10,

    /// <summary>
    /// The first packet from a participant. The zxid is its accepted epoch with a counter of 0, and the data is a
    /// <see cref="LearnerInfo"/>.
    /// </summary>
    FollowerInfo = 11,

    /// <summary>
    /// Leader to learner: the epoch is established, and the learner can serve clients. The zxid is -1, and the packet has no data.
    /// </summary>
    UpToDate = 12,

    /// <summary>Leader to learner: the learner keeps its history, and the missing transactions follow. The zxid is informational.</summary>
    Diff = 13,

    /// <summary>Leader to learner: the learner must discard all transactions after the zxid.</summary>
    Truncate = 14,

    /// <summary>
    /// Leader to learner: the learner must discard its state. A snapshot as of the zxid follows the packet, without framing. See
    /// <see cref="SnapshotStreamScanner"/>.
    /// </summary>
    Snapshot = 15,

    /// <summary>The first packet from an observer. It has the same contents as <see cref="FollowerInfo"/>.</summary>
    ObserverInfo = 16,

    /// <summary>
    /// Leader to learner: proposes an epoch. The zxid is that epoch with a counter of 0, and the data is a
    /// <see cref="Protocol.LeaderInfo"/>.
    /// </summary>
    LeaderInfo = 17,

    /// <summary>
    /// Learner to leader: a promise not to follow an older epoch. The packet has the learner's last zxid, and its data is an
    /// <see cref="EpochPromise"/>.
    /// </summary>
    AckEpoch = 18,

    /// <summary>
    /// Leader to observer: a committed configuration change. The data is an <see cref="ActivationHeader"/> followed by the log entry.
    /// </summary>
    InformAndActivate = 19,
}
