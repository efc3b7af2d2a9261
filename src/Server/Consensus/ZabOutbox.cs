using Coordination.Protocol;

namespace Coordination.Server.Consensus;

/// <summary>
/// The I/O commands that consensus produces in one event loop iteration. The server must run all of them, in this order: <see cref="Log"/>
/// and <see cref="Disk"/> as one sequence, the sends and closes of <see cref="Dirty"/> links, <see cref="Transfers"/>, and
/// <see cref="Network"/>. Each command kind documents the method that reports its completion, if there is one.
/// </summary>
internal sealed class ZabOutbox
{
    public LogBatch Log { get; } = new();

    /// <summary>Disk commands. Each runs at a given position among the entries of <see cref="Log"/>.</summary>
    public List<DiskCommand> Disk { get; } = [];

    public List<TransferCommand> Transfers { get; } = [];

    /// <summary>Links that have new output or are to be closed, each listed once.</summary>
    public List<PeerLink> Dirty { get; } = [];

    public List<NetworkCommand> Network { get; } = [];

    /// <summary>Events for the log, tests and the simulator. Consensus has no logger.</summary>
    public List<PeerTrace> Trace { get; } = [];

    public void MarkDirty(PeerLink link)
    {
        if (link.IsDirty)
            return;

        link.IsDirty = true;
        Dirty.Add(link);
    }

    public void RespondToRevalidation(PeerLink link, RevalidateResponse response)
    {
        if (link.IsClosed)
            return;

        var writer = new JuteWriter(link.Output);
        link.Learner!.Respond(ref writer, response);
        writer.Flush();
        MarkDirty(link);
    }

    public void Clear()
    {
        foreach (PeerLink link in Dirty)
            link.IsDirty = false;
        Log.Clear();
        Disk.Clear();
        Transfers.Clear();
        Dirty.Clear();
        Network.Clear();
        Trace.Clear();
    }
}

/// <summary>A disk operation, which runs after the entries logged before it.</summary>
internal enum DiskCommandKind
{
    /// <summary>Write and fsync both epoch files. Completed by <see cref="ZabPeer.EpochsSaved"/>.</summary>
    SaveEpochs,

    /// <summary>
    /// Truncate the log after an entry, delete later snapshots, and rebuild the tree if it has later transactions. Completed by
    /// <see cref="ZabPeer.Truncated"/>, or by <see cref="ZabPeer.TruncationFailed"/> with nothing changed.
    /// </summary>
    Truncate,

    /// <summary>
    /// Apply entries to the received snapshot, make the result durable, and only then replace the tree and the log with it. Completed by
    /// <see cref="ZabPeer.SnapshotInstalled"/>.
    /// </summary>
    InstallSnapshot,

    /// <summary>Save a proposed configuration before its log entry, so that its quorum is still required after a crash.</summary>
    KeepProposed,

    /// <summary>Save a committed configuration, and delete a proposed one that is not newer.</summary>
    KeepCommitted,

    /// <summary>Delete the proposed configuration.</summary>
    ForgetProposed,

    /// <summary>
    /// Mark the snapshots and logs as unusable. The member then cannot vote, even after a restart. Installing the next snapshot from a
    /// leader moves the marked files to the quarantine folder.
    /// </summary>
    Suspect,
}

/// <summary>A disk operation with its arguments.</summary>
/// <param name="AfterEntries">How many entries of <see cref="ZabOutbox.Log"/> precede the operation.</param>
/// <param name="Zxid">The truncation point, or the last zxid of the installed snapshot.</param>
/// <param name="Entries">The entries to apply to the snapshot.</param>
/// <param name="Reason">Why the files are unusable.</param>
internal readonly record struct DiskCommand(
    DiskCommandKind Kind,
    int AfterEntries,
    Zxid Zxid = default,
    int AcceptedEpoch = 0,
    int CurrentEpoch = 0,
    LogBatch? Entries = null,
    QuorumConfiguration? Configuration = null,
    string? Reason = null)
{
    /// <summary>Whether consensus waits for the command to complete.</summary>
    public bool IsAnswered => !IsConfigurationCommand && Kind != DiskCommandKind.Suspect;

    public bool IsConfigurationCommand => Kind is DiskCommandKind.KeepProposed or DiskCommandKind.KeepCommitted or DiskCommandKind.ForgetProposed;
}

/// <summary>A long-running transfer, which does not block the log.</summary>
internal enum TransferKind
{
    /// <summary>
    /// Search the log files for the last entry at or before a zxid. The search fails if the files lack any entry from there to
    /// <see cref="TransferCommand.UpTo"/>, or if a snapshot is cheaper to send. Completed by <see cref="ZabPeer.HistoryLocated"/>.
    /// </summary>
    LocateHistory,

    /// <summary>
    /// After the link's pending output, send PROPOSAL and COMMIT for a range of entries. Consensus writes nothing to the link until
    /// <see cref="ZabPeer.HistorySent"/>.
    /// </summary>
    SendHistory,

    /// <summary>
    /// Send SNAP and a consistent snapshot of the tree. Consensus writes nothing to the link until <see cref="ZabPeer.SnapshotSent"/>.
    /// </summary>
    SendSnapshot,

    /// <summary>Read a snapshot from the link into a second tree. Completed by <see cref="ZabPeer.SnapshotLoaded"/>.</summary>
    LoadSnapshot,

    /// <summary>Discard the snapshot that was or is being read.</summary>
    DiscardSnapshot,
}

/// <summary>A transfer over one link. If the link closes, the transfer ends and its completion is not reported.</summary>
/// <param name="After">The zxid before the first entry.</param>
/// <param name="UpTo">The last zxid.</param>
internal readonly record struct TransferCommand(TransferKind Kind, PeerLink Link, Zxid After = default, Zxid UpTo = default);

internal enum NetworkCommandKind
{
    /// <summary>
    /// Connect to the leader's quorum port, and cancel any earlier attempt. Completed by <see cref="ZabPeer.LeaderReached"/> or
    /// <see cref="ZabPeer.LeaderUnreachable"/>.
    /// </summary>
    Connect,

    /// <summary>Like <see cref="Connect"/>, but to a follower's observer master port.</summary>
    ConnectAsObserver,

    /// <summary>Send an election notification, which may be lost.</summary>
    Notify,
}

internal readonly record struct NetworkCommand(NetworkCommandKind Kind, long Sid, ElectionNotification Notification = default);

/// <summary>An event to log.</summary>
/// <param name="Sid">The server that the event concerns, or -1.</param>
/// <param name="Detail">The text for the operator.</param>
/// <param name="Reason">Why the link was closed, if the event is about a closed link.</param>
internal readonly record struct PeerTrace(PeerTraceKind Kind, long Sid, string Detail, LinkCloseReason Reason = LinkCloseReason.None)
{
    /// <summary>Names servers in a message: "server 2" or "servers 2, 3".</summary>
    public static string NameServers(long[] ids) => $"{(ids.Length == 1 ? "server" : "servers")} {string.Join(", ", ids)}";
}

internal enum PeerTraceKind
{
    RoleChanged,
    EpochProposed,
    Established,
    LearnerSynced,
    LinkClosed,
    LeaderLost,
    CannotFollow,
    QuorumLost,
    NoQuorum,
    CannotLead,
    SteppedDown,
    Violation,
    ImplausibleEpoch,
    ConfigurationChanged,
    VoteRefused,
    HandOverFailed,
    ForeignMember,
    LeaderRefused,
    LearnerRefused,
    Diverged,
    QuarantineFull,
    DigestsDisagree,
    HistoryElsewhere,
    AwaitsHistories,
    AwaitsRestoredMember,
    ExcludedAsForeign,
    VotersDiffer,
    OtherEnsembleServes,
    WriteTooLarge,
    DiskSlow,
    DiskKeepsUp,
}
