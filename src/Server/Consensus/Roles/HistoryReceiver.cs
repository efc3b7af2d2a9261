using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Consensus.Roles;

/// <summary>Why a learner abandons synchronization.</summary>
internal enum SyncFailure
{
    /// <summary>The leader broke the protocol.</summary>
    Violation,

    /// <summary>The learner cannot use the DIFF or TRUNC, so it reconnects and asks for a snapshot.</summary>
    NeedsSnapshot,

    /// <summary>Taking the leader's history would lose committed transactions.</summary>
    Refused,
}

/// <summary>Receives a leader's DIFF, TRUNC or SNAP and the entries after it. Methods return null, or why synchronization has failed.</summary>
/// <remarks>
/// Committed entries are logged as they arrive. After a SNAP they are applied to the snapshot instead, which then replaces the local files
/// in one step. Uncommitted entries stay in memory until UPTODATE.
/// </remarks>
internal sealed class HistoryReceiver(
    ZabOptions options, ZabOutbox outbox, PeerLog log, HistoryGuard guard, LeaderCheck check, LeaderConfigurations configurations,
    bool isFromObserverMaster)
{
    private readonly PendingEntries _pending = new();
    private Zxid _snapshotAt;

    // The zxid of a TRUNC that would remove committed entries. The log is not truncated until the leader has resent those entries.
    private Zxid? _deferredTruncation;
    private bool _isTruncating;
    private bool _hasSnapshot;
    private bool _hasNewLeader;
    private bool _isComplete;

    public bool IsSnapshot { get; private set; }

    /// <summary>The last entry that the acknowledgement of NEWLEADER covers.</summary>
    public Zxid SynchronizedTo { get; private set; }

    /// <summary>The leader named by a reconfiguration that was committed during synchronization.</summary>
    public long? DesignatedLeader { get; private set; }

    private History History => log.History;

    /// <summary>Handles the first packet of synchronization: DIFF, TRUNC or SNAP.</summary>
    public (SyncFailure, string)? Begin(PeerLink link, in QuorumPacketView packet)
    {
        link.Pending = _pending;
        switch (packet.Type)
        {
            case QuorumPacketType.Diff or QuorumPacketType.Truncate when !guard.IsTrusted:
                return (SyncFailure.Violation, $"received {packet.Type}, but this server has no usable history and needs a snapshot");
            case QuorumPacketType.Diff:
                _pending.Begin(History.Last);
                return null;
            case QuorumPacketType.Truncate:
                return BeginTruncation(packet.Zxid);
            case QuorumPacketType.Snapshot:
                if (check.CheckSnapshot(packet.Zxid) is { } rejection)
                    return (SyncFailure.Refused, rejection);
                _pending.Begin(packet.Zxid);
                _pending.ExtendsSnapshot = true;
                (_snapshotAt, IsSnapshot) = (packet.Zxid, true);
                outbox.Transfers.Add(new TransferCommand(TransferKind.LoadSnapshot, link, UpTo: packet.Zxid));
                return null;
            default:
                return (SyncFailure.Violation, $"received {packet.Type} instead of DIFF, TRUNC or SNAP");
        }
    }

    /// <summary>Handles a proposal or a commit. Other packets, such as pings, are ignored before UPTODATE.</summary>
    public (SyncFailure, string)? Receive(in QuorumPacketView packet)
    {
        switch (packet.Type)
        {
            case QuorumPacketType.Proposal:
                return Add(packet.Zxid, packet.Data);
            case QuorumPacketType.Commit:
                return Commit(packet.Zxid);
            case QuorumPacketType.CommitAndActivate:
                DesignatedLeader = packet.ReadData<ActivationHeader>().DesignatedLeader;
                return Commit(packet.Zxid);
            case QuorumPacketType.Inform:
                return Add(packet.Zxid, packet.Data) ?? Commit(packet.Zxid);
            case QuorumPacketType.InformAndActivate when packet.Data.Length >= ActivationHeader.Size:
                DesignatedLeader = packet.ReadData<ActivationHeader>().DesignatedLeader;
                return Add(packet.Zxid, packet.Data[ActivationHeader.Size..]) ?? Commit(packet.Zxid);
            default:
                return null;
        }
    }

    /// <summary>Handles NEWLEADER. Fails if the received history lacks a committed transaction.</summary>
    public (SyncFailure, string)? ReceiveNewLeader(in QuorumPacketView packet)
    {
        Zxid end = _pending.Committed;
        if (!isFromObserverMaster && check.CheckEnd(end, _deferredTruncation) is { } rejection)
            return (SyncFailure.Refused, rejection);

        // An observer master may just be lagging. So do not report SyncFailure.Refused: the observer can simply try another master.
        if (isFromObserverMaster && (_deferredTruncation is not null || end < History.Agreed))
            return (SyncFailure.Violation, $"its history ends at {end}, although transactions up to {History.Agreed} were committed");

        _hasNewLeader = true;
        configurations.Announce(packet);
        return null;
    }

    public void SnapshotLoaded() => _hasSnapshot = true;

    /// <summary>Continues after the log was truncated or replaced by the snapshot.</summary>
    public void Truncated()
    {
        _isTruncating = false;
        configurations.ForgetTruncatedChange();
        LogCommitted();
    }

    /// <summary>
    /// Checks whether the leader's whole history has arrived, and if so requests the installation of any received snapshot.
    /// </summary>
    /// <returns>True the first time that the history is found complete, and false otherwise.</returns>
    public bool TryComplete()
    {
        if (_isComplete || !_hasNewLeader || _isTruncating || (IsSnapshot && !_hasSnapshot))
            return false;

        _isComplete = true;
        SynchronizedTo = IsSnapshot ? _pending.Committed : History.Last;
        if (IsSnapshot)
        {
            configurations.ForgetChangeBefore(SynchronizedTo);
            _pending.ExtendsSnapshot = false;
            check.BeforeInstallation();
            log.RequestInstallation(SynchronizedTo, _pending.Detach());
        }

        return true;
    }

    /// <summary>
    /// Logs and commits the entries that the leader has committed since NEWLEADER. Holding them until UPTODATE could exhaust memory.
    /// Committing early is safe, because a commit in the leader's own epoch proves that a quorum follows the leader. Call this only after
    /// that epoch is saved.
    /// </summary>
    public void TakeLaterCommits()
    {
        if (_pending.Committed <= SynchronizedTo || _pending.Committed.Epoch != log.Epochs.Current)
            return;

        Log(committedOnly: true);
        CommitHistory();
    }

    /// <summary>Handles UPTODATE: the synchronized history is committed, and the later proposals are logged like any other.</summary>
    public void Finish()
    {
        InvariantException.Require(_isComplete, "A learner began to serve before it had the leader's history.");
        Log(committedOnly: false);
        CommitHistory();
    }

    private void CommitHistory()
    {
        if (History.Committed <= SynchronizedTo)
            guard.Adopt(check.Gaps);
        History.Commit(_pending.Committed > SynchronizedTo ? _pending.Committed : SynchronizedTo);
    }

    private (SyncFailure, string)? BeginTruncation(Zxid last)
    {
        if (last > History.Last)
        {
            RequestSnapshot();
            return (SyncFailure.Violation, $"asked to truncate the log at {last}, but it ends at {History.Last}");
        }

        if (last < History.Last && check.MayHoldOnlyCopy)
        {
            RequestSnapshot();
            return (SyncFailure.NeedsSnapshot,
                $"it lacks the transactions after {last}, up to {History.Last}; requesting a snapshot, so that they are quarantined");
        }

        _pending.Begin(last);
        if (last < History.Agreed)
            (_deferredTruncation, _isTruncating) = (last, true);
        else
            Truncate(last);
        return null;
    }

    private void Truncate(Zxid last)
    {
        _deferredTruncation = null;
        _isTruncating = last != History.Last;
        if (_isTruncating)
            log.RequestTruncation(last);
    }

    private void RequestSnapshot() => guard.SnapshotWantedIn = log.Epochs.Accepted;

    // After its snapshot, an Apache leader can send entries that the snapshot already contains, and their commits even later.
    private bool IsInSnapshot(Zxid zxid) => IsSnapshot && zxid <= _snapshotAt;

    private (SyncFailure, string)? Add(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        if (IsInSnapshot(zxid))
            return null;
        Zxid previous = _pending.Last;
        if (!_pending.Add(zxid, entry))
            return (SyncFailure.Violation, $"received {zxid} out of order after {previous}");

        configurations.ForgetChangeBetween(previous.Value, zxid);
        configurations.LookForConfiguration(entry);
        return null;
    }

    private (SyncFailure, string)? Commit(Zxid zxid)
    {
        if (IsInSnapshot(zxid))
            return null;
        if (!_pending.Commit(zxid))
            return (SyncFailure.Violation, $"received an out-of-order commit of {zxid}");
        if (_isComplete)
            return null;

        // An Apache leader requests truncation at its last applied zxid, which can be behind its commits, and then resends the rest. Once
        // it has resent this member's last known commit, both histories match up to that entry, so truncate there instead.
        if (_deferredTruncation is not null && zxid == History.Agreed)
        {
            _pending.SkipCommitted();
            Truncate(zxid);
        }

        // Entries that follow a SNAP need no limit, because they are applied to the snapshot.
        if (IsSnapshot)
            return null;

        // A member that returns to the same leader has already saved its epoch, so it can commit early, as in TakeLaterCommits.
        // The epoch's first entry proves no quorum: it can be the empty entry that a leader sends before it is established.
        LogCommitted();
        bool isSameLeader = log.Epochs.Current == log.Epochs.Accepted;
        bool provesQuorum = zxid.Epoch == log.Epochs.Current && zxid.Counter > 1;
        if (isSameLeader && provesQuorum && !_isTruncating)
            History.Commit(zxid);

        // Other entries stay in memory until the leader is established. They include those of interrupted attempts.
        if (_pending.Bytes + History.BytesAfter(History.Committed) <= options.MaxBacklogBytes)
            return null;
        RequestSnapshot();
        return (SyncFailure.NeedsSnapshot,
            Invariant($"the missed transactions exceed the {options.MaxBacklogBytes} bytes that fit in memory; requesting a snapshot instead"));
    }

    private void LogCommitted()
    {
        if (!IsSnapshot && !_isTruncating)
            Log(committedOnly: true);
    }

    private void Log(bool committedOnly)
    {
        while (_pending.TryTake(committedOnly, out Zxid zxid, out ReadOnlySpan<byte> entry))
            log.Append(zxid, entry);
        _pending.Shrink();
    }
}
