using Coordination.Server.Runtime.Persistence;

namespace Coordination.Server.Runtime;

/// <summary>The kinds of input to the event loop. "Target" and "number" below are the fields of <see cref="LoopInput"/>.</summary>
internal enum LoopInputKind
{
    /// <summary>A connection was accepted. The target is the connection.</summary>
    Accepted,

    /// <summary>Bytes arrived, the connection ended or a limit was lifted. The target is the connection.</summary>
    Readable,

    /// <summary>A full socket has drained. The target is the connection.</summary>
    Writable,

    /// <summary>The log is durable up to a zxid. The number is that zxid.</summary>
    LogPersisted,

    /// <summary>A timer has fired.</summary>
    Time,

    /// <summary>The log has grown enough to trigger a snapshot.</summary>
    SnapshotDue,

    /// <summary>
    /// The disk has space for a snapshot. The target is its <see cref="SnapshotWriter"/>, or null if no thread could be started.
    /// </summary>
    SnapshotReady,

    /// <summary>The disk has no space for a snapshot. The number is the snapshot's size in bytes.</summary>
    SnapshotRefused,

    /// <summary>The snapshot writer has a free buffer, or has finished.</summary>
    SnapshotNext,

    /// <summary>Reads that were queued after a write did not all fit into an earlier iteration, and the rest can be answered now.</summary>
    WaitingNext,

    /// <summary>The next part of a four-letter command's response can be sent.</summary>
    ContinueResponse,

    /// <summary>Statistics for four-letter commands were collected. The target is the statistics.</summary>
    StatisticsCollected,

    /// <summary>Free disk space fell below the reserve (the number is 1), or has recovered (the number is 0).</summary>
    DiskReserve,

    /// <summary>The disk is still low on space, or will be soon.</summary>
    DiskShort,

    /// <summary>A learner has connected. The target is the connection. The number is 1 on the observer master port.</summary>
    PeerAccepted,

    /// <summary>A peer connection can be read. The target is the connection.</summary>
    PeerReadable,

    /// <summary>A peer's full socket has drained. The target is the connection.</summary>
    PeerWritable,

    /// <summary>A transfer to a learner can continue. The target is the connected peer.</summary>
    PeerTransfer,

    /// <summary>The member connected to its leader. The target is the connection, and the number identifies the attempt.</summary>
    LeaderReached,

    /// <summary>An attempt to connect to the leader failed. The target is the reason, and the number identifies the attempt.</summary>
    LeaderUnreachable,

    /// <summary>A consensus input. The target is an <see cref="Action"/>, which is dropped after the loop has ended.</summary>
    Member,

    /// <summary>A call to run on the event loop. The target is an <see cref="Action"/>, which runs even after the loop has ended.</summary>
    Call,

    /// <summary>Something outside the loop failed. The target is the exception.</summary>
    Fault,
}

/// <summary>One input to the event loop. It is a struct, so posting it allocates nothing.</summary>
internal readonly record struct LoopInput(LoopInputKind Kind, object? Target = null, long Number = 0);
