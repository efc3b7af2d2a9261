using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Backup;

/// <summary>
/// Rebuilds a past state from the snapshots and logs of a data directory. It takes no lock and writes nothing, so the directory can
/// belong to a running server.
/// </summary>
internal sealed class RetainedHistory
{
    private const int Attempts = 5;

    // Only the newest files are held open, because a busy server purges them within seconds. Older files exist only if time-based retention
    // is on, and are purged much later.
    private const int PinnedSnapshots = 16;
    private const int PinnedLogs = 64;

    private static readonly Zxid Everything = new(long.MaxValue);

    private readonly PinnedDisk _disk;
    private readonly StorageOptions _storage;
    private readonly Zxid _committed;
    private readonly List<SnapshotFile> _snapshots;
    private readonly LiveLog _log;
    private readonly List<string> _notes = [];

    private RetainedHistory(PinnedDisk disk, StorageOptions storage, CancellationToken cancellationToken)
    {
        (_disk, _storage) = (disk, storage);

        // Read the commit record, then list the snapshots, then the logs, so that the logs are at least as recent as the other two.
        Zxid recorded = ReadCommitted(disk, storage);
        _snapshots = new SnapshotStore(disk, storage.SnapshotFiles, storage.MaxEntryLength).Files();
        disk.Pin(_snapshots.Take(PinnedSnapshots).Select(static file => file.Path));
        List<(Zxid First, string Path)> logs = new LogReader(disk, storage.LogFiles, storage.MaxEntryLength).Files();
        disk.Pin(logs.TakeLast(PinnedLogs).Select(static file => file.Path));
        _log = new LiveLog(disk, logs, storage.MaxEntryLength, cancellationToken);
        if (_snapshots.Count == 0)
            throw Invalid($"'{storage.SnapshotFiles}' has no snapshot, so it is not a server's data directory.");
        _committed = recorded > _snapshots[0].Last ? recorded : _snapshots[0].Last;
    }

    /// <summary>Rebuilds the state at a point.</summary>
    /// <exception cref="BackupException">The point is outside the history, or a file that it needs is damaged.</exception>
    /// <exception cref="StorageException">A file cannot be read.</exception>
    public static PastState Load(IDisk disk, StorageOptions storage, RestorePoint point, CancellationToken cancellationToken)
    {
        if (new ResyncFile(disk, storage).Reason is { } reason)
            throw Invalid($"This member's data is waiting for a repair, because {reason.Trim()}. Use the data directory of another member.");

        for (int attempt = 1; ; attempt++)
        {
            using PinnedDisk pinned = new(disk);
            try
            {
                return new RetainedHistory(pinned, storage, cancellationToken).Load(point);
            }
            catch (DiskException e) when (attempt < Attempts && !disk.Exists(e.Path))
            {
                // The server has purged a file since the listing.
            }
            catch (CorruptLogException e)
            {
                throw Invalid($"{e.Message}. Choose a point up to that one, or use the data directory of another member.");
            }
        }
    }

    /// <summary>Reads the last committed zxid. Without a commit record (standalone or Apache), the whole log counts as committed.</summary>
    private static Zxid ReadCommitted(IDisk disk, StorageOptions storage)
    {
        // Try three times, because a read that overlaps the server's write sees a wrong checksum.
        CommitRecordFile file = new(disk, storage);
        return (file.TryRead() ?? file.TryRead() ?? file.TryRead()) is { Committed: { Value: > 0 } committed } ? committed : Everything;
    }

    private static BackupException Invalid(string message) => new(BackupFailure.InvalidSnapshot, message);

    private PastState Load(RestorePoint point)
    {
        Zxid target = point switch
        {
            { Zxid: { } zxid } => zxid,
            { Time: { } time } => LastAt(time),
            _ => LastLogged(),
        };
        PastState past = Rebuild(target) ?? throw Outside(point);
        if (point != default && target > _committed)
            _notes.Add($"This member has not recorded the transactions after {_committed} as committed. The ensemble may have discarded them.");
        return past with { Notes = _notes };
    }

    /// <summary>The end of the log. The commit record is written later, so acknowledged transactions can follow the one that it names.</summary>
    private Zxid LastLogged()
    {
        Zxid last = _log.FindAtOrBefore(Everything)?.Zxid is { } logged && logged > _snapshots[0].Last ? logged : _snapshots[0].Last;
        if (_committed != Everything && last < _committed)
        {
            throw Invalid(
                $"The log in '{_storage.LogFiles}' ends at {last}, but this member had committed the transactions up to {_committed}. Check "
                + $"the log directory, use the data directory of another member, or restore to {last} and accept the loss.");
        }

        if (new NewestLogFile(_disk, _storage).FindMissing() is { } log)
        {
            throw Invalid(
                $"The newest log, '{log}', is missing, so the history may lack acknowledged writes after {last}. Check the log directory, "
                + $"or pass '--to {last}' to accept the loss.");
        }

        return last;
    }

    /// <summary>The last zxid at or before a time. Throws if the log ends earlier, because transactions could be missing.</summary>
    private Zxid LastAt(DateTimeOffset time)
    {
        long milliseconds = time.ToUnixTimeMilliseconds();
        (LogMark? before, LogMark? after) = _log.FindAround(milliseconds);
        if (before is not { } last || (after is null && last.Time < milliseconds))
            throw Outside(new RestorePoint(Time: time));

        // Check for a gap after that transaction: a snapshot from a leader can contain transactions that this member never logged.
        if (after is { Zxid: var next } && next != last.Zxid.Next
            && (next.Epoch == last.Zxid.Epoch || _snapshots.Exists(file => file.Last > last.Zxid && file.Last < next && file.Last.Counter > 0)))
        {
            throw Gap(last.Zxid, next);
        }

        return last.Zxid;
    }

    /// <returns>Null if the history has no such transaction, or no snapshot before it.</returns>
    private PastState? Rebuild(Zxid target)
    {
        CorruptSnapshotException? damage = null;
        foreach (SnapshotFile file in _snapshots.Where(file => file.Last <= target))
        {
            try
            {
                // Skip a snapshot that contains changes from after the target, as a fuzzy one can, because replaying cannot undo them.
                LoadedSnapshot snapshot = LoadedSnapshot.Read(_disk, file, _storage.MaxEntryLength);
                if (snapshot.Reach <= target && !(snapshot.IsFuzzy && file.Last == target))
                    return Replay(snapshot, file.Last, target);
            }
            catch (CorruptSnapshotException e)
            {
                damage ??= e;
                _notes.Add($"Skipped a snapshot: {e.Damage}.");
            }
        }

        return damage is null ? null : throw Invalid($"{damage.Message}. No older snapshot can be used instead.");
    }

    private PastState? Replay(LoadedSnapshot snapshot, Zxid start, Zxid target)
    {
        RecoveredState state = snapshot.ToState(start);
        int longestTimeout = snapshot.LongestTimeout;
        LogMark? last = start == target ? FindTolerantly(() => _log.FindAtOrBefore(target)) : null;
        if (start < target)
            _log.Scan(start.Next, Apply);
        if (state.LastZxid != target)
            return null;
        if (!state.LastDigestMatched)
        {
            throw Invalid(
                $"The tree at {target} does not match the digest in the log, so a log is missing or the files come from different servers. "
                + "Use the data directory of another member.");
        }

        return new PastState(state, last?.Zxid == target ? last?.ToPoint().Time : null, longestTimeout);

        bool Apply(LogMark mark, ReadOnlySpan<byte> entry)
        {
            if (mark.Zxid <= start || mark.Zxid > target)
                return mark.Zxid < target;
            if (!TransactionLog.IsSuccessor(state.LastZxid, mark.Zxid))
                throw Gap(state.LastZxid, mark.Zxid);

            Transaction transaction = Decode(mark, entry);
            if (transaction.Record is CreateSessionTransaction session)
                longestTimeout = Math.Max(longestTimeout, session.TimeoutMilliseconds);
            state.Replay(transaction);
            last = mark;
            return mark.Zxid < target;
        }
    }

    private static Transaction Decode(LogMark mark, ReadOnlySpan<byte> entry)
    {
        try
        {
            return TransactionCodec.Read(entry);
        }
        catch (JuteFormatException e)
        {
            throw Invalid($"Transaction {mark.Zxid} cannot be decoded. {e.Message}");
        }
    }

    private static BackupException Gap(Zxid before, Zxid after) => new(
        BackupFailure.OutsideHistory,
        $"The log lacks the transactions between {before} and {after}. Choose a point outside that gap, or use the data directory of "
        + "another member.");

    private BackupException Outside(RestorePoint point)
    {
        Zxid oldest = _snapshots[^1].Last;
        RestorePoint first = FindTolerantly(() => _log.FindAtOrAfter(oldest))?.ToPoint() ?? new RestorePoint(oldest);
        RestorePoint last = FindTolerantly(() => _log.FindAtOrBefore(Everything)) is { } end && end.Zxid >= _snapshots[0].Last
            ? end.ToPoint()
            : new RestorePoint(_snapshots[0].Last);
        string advice = point.Time > last.Time || point.Zxid > last.Zxid ? "Leave out the point to restore the newest state."
            : point.Time < first.Time || point.Zxid < first.Zxid ? "To keep more history in future, set coordination.retainHistoryInMinutes."
            : "The history skips that point, or has no consistent snapshot before it.";
        return new BackupException(
            BackupFailure.OutsideHistory,
            $"Cannot restore {point}: it is outside the retained history, which reaches from {first} to {last}. {advice}");
    }

    /// <summary>Runs a search whose result is only informational, and returns null instead of throwing if the log is damaged.</summary>
    private static LogMark? FindTolerantly(Func<LogMark?> find)
    {
        try
        {
            return find();
        }
        catch (CorruptLogException)
        {
            return null;
        }
    }
}
