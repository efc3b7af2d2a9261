using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Diagnostics;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>A member's files: the log, the snapshots, the epochs and the commit record.</summary>
internal sealed class MemberStore : IMemberStore, ILogStore, IDisposable
{
    private const int SliceBytes = 64 << 10;

    private readonly List<string> _notes = [];
    private readonly StorageOptions _options;
    private readonly Quarantine _quarantine;
    private readonly CommitRecorder _recorder;
    private readonly bool _isJoined;
    private CommitRecord _record;

    private MemberStore(IDisk disk, StorageOptions options, StorageEngine engine)
    {
        _options = options;
        _quarantine = new Quarantine(disk, options);
        Engine = engine;
        Commits = new CommitRecordFile(disk, options);
        _record = Commits.Open(engine.Last);
        _recorder = new CommitRecorder(Commits);

        // Validate the epochs before Fence removes files, so that nothing is removed if startup then rejects the directory.
        Epochs = EpochFiles.Open(disk, options.SnapshotFiles, engine.Last);
        engine.Fence(_notes);
        _isJoined = RestoreFiles.IsJoined(disk, options, Epochs.Current);
    }

    public StorageEngine Engine { get; }

    public EpochFiles Epochs { get; }

    /// <summary>Messages about the files that recovery repaired or removed.</summary>
    public IReadOnlyList<string> Notes => [.. Engine.Recovery.Notes, .. _notes];

    /// <summary>Records the last transaction that is known to be committed.</summary>
    public CommitRecordFile Commits { get; }

    /// <summary>What recovery discarded because an operator accepted the loss of data, or null.</summary>
    public string? AcceptedLoss { get; private init; }

    /// <summary>Whether this member may vote with the data it recovered. See <see cref="StorageOptions.TrustsEmpty"/>.</summary>
    public bool IsTrusted => Engine.Unusable is null
        && (_options.TrustsEmpty || AcceptedLoss is not null || (Engine.Recovery.Snapshot is not null && (_options.TrustsFirstSnapshot || !IsBlank)));

    /// <summary>The highest epoch that this member has accepted from a prospective leader.</summary>
    public int AcceptedEpoch => Epochs.Accepted;

    /// <summary>The epoch of the last leader that this member synchronized with.</summary>
    public int CurrentEpoch => Epochs.Current;

    /// <summary>
    /// A function that returns how long to wait before accepting a given epoch. Restoring a backup takes its epoch from the clock, and that
    /// epoch must exceed all earlier ones. After a restore, epochs therefore must not get ahead of the clock.
    /// </summary>
    public Func<int, TimeSpan>? WaitBeforeEpoch { get; set; }

    /// <inheritdoc/>
    public bool IsSnapshotDue => Engine.IsSnapshotDue;

    /// <summary>Whether this member has no transaction, and has never synchronized with a leader.</summary>
    private bool IsBlank => Engine.Unusable is null && Engine.Last == Zxid.Zero && CurrentEpoch == 0;

    private bool MayBootstrap => _options.BootstrapsWhenAllEmpty && IsBlank;

    private bool IsRejected => Engine.Unusable == RejectedHistory.Reason;

    /// <exception cref="StorageException">The data is damaged or inconsistent. The message says what to do.</exception>
    public static MemberStore Open(IDisk disk, StorageOptions options)
    {
        string? acceptedLoss = RejectedHistory.RunIfPermitted(disk, options)
            ?? new Salvage(disk, options).RunIfPermitted(static found => StateRebuild.Run(found, out _));
        StorageEngine engine = StorageEngine.Open(disk, options);
        try
        {
            return new MemberStore(disk, options, engine) { AcceptedLoss = acceptedLoss };
        }
        catch
        {
            engine.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public void AppendAndFlush(LogBatch batch)
    {
        if (batch.Entries.Count == 0)
            return;

        Announce(batch.Entries[^1].Zxid.Epoch);
        Engine.AppendAndFlush(batch);
    }

    /// <inheritdoc/>
    public void Roll() => Engine.Roll();

    /// <inheritdoc/>
    public void SaveEpochs(int accepted, int current)
    {
        if (accepted > Epochs.Accepted && WaitBeforeEpoch?.Invoke(accepted) is { Ticks: > 0 } wait)
            Thread.Sleep(wait);
        Engine.RequireDirectories();
        Epochs.Save(accepted, current);
    }

    /// <inheritdoc/>
    public bool TryTruncate(Zxid last, bool mustRebuild, out RecoveredState? rebuilt)
    {
        rebuilt = null;
        if (Engine.Truncate(last) is not { } found)
            return false;

        if (mustRebuild)
        {
            rebuilt = StateRebuild.Run(found, out _);
            InvariantException.Require(rebuilt.LastZxid == last, "The rebuilt tree does not end where the log was truncated.");
        }

        return true;
    }

    /// <inheritdoc/>
    public string? Install(RecoveredState state)
    {
        Announce(state.LastZxid.Epoch);
        return Engine.Install(state.LastZxid, new ReceivedState(state));
    }

    /// <inheritdoc/>
    public void MarkUnusable(string reason) => Engine.MarkUnusable(reason);

    /// <inheritdoc/>
    public void Record(in CommitRecord record) => _recorder.Post(record);

    /// <summary>Writes the commit record for the last time. Call it before the directory is released.</summary>
    public void StopRecording() => _recorder.Dispose();

    /// <inheritdoc/>
    public Zxid? Locate(Zxid after, Zxid upTo) => Engine.LocateHistory(after, upTo);

    /// <inheritdoc/>
    public void ReadHistory(Zxid after, Zxid upTo, HistoryVisitor visit)
    {
        using HistoryReader reader = Engine.OpenHistory(after, upTo);
        LogBatch batch = new();
        using FrameBuffer bytes = batch.Bytes;
        for (bool more = after < upTo; more;)
        {
            batch.Clear();
            more = reader.Read(batch, SliceBytes);
            for (int i = 0; i < batch.Entries.Count; i++)
            {
                if (!visit(batch.Entries[i].Zxid, batch[i]))
                    return;
            }
        }
    }

    /// <summary>
    /// Builds the tree from the snapshot and the whole log. An empty directory gets its first snapshot, unless it might be empty because
    /// data was lost. The tree must not be served or snapshotted until a leader has confirmed this history.
    /// </summary>
    /// <param name="maxRecentBytes">The most bytes of recent log entries to keep in memory.</param>
    /// <exception cref="StorageException">A file has valid checksums but cannot be parsed.</exception>
    public RecoveredMember Recover(int maxRecentBytes)
    {
        try
        {
            if (Engine.Unusable is null && Load(maxRecentBytes) is { } loaded)
                return loaded;
        }
        catch (StorageException e) when (_options.RepairsDamage && e.Damage is { } damage)
        {
            Engine.SetAside(damage);
        }

        return new RecoveredMember(new RecoveredState(), new RecentEntries(Zxid.Zero, maxRecentBytes), AcceptedEpoch, CurrentEpoch, default);
    }

    /// <summary>Builds the initial state of the consensus layer.</summary>
    /// <param name="found">The result of <see cref="Recover"/>.</param>
    /// <param name="members">The committed configuration.</param>
    /// <param name="proposed">A newer configuration that is not known to be committed.</param>
    public ZabStart StartOf(RecoveredMember found, QuorumConfiguration members, QuorumConfiguration? proposed) =>
        new(found.State.LastZxid, found.AcceptedEpoch, found.CurrentEpoch, members, proposed, found.Recent, IsTrusted && !_isJoined)
        {
            Record = IsRejected ? CommitRecord.None : _record,
            Rejected = IsRejected ? _record : null,
            MayBootstrap = MayBootstrap,
            MayHaveLostData = _options.DoubtsEmpty && IsBlank && AcceptedLoss is null,
            IsSuspect = Engine.Unusable is not null && _quarantine.HasFilesToKeep,
            MayDiscard = AcceptedLoss is not null || IsRejected,
            IsJoined = _isJoined,
            QuarantineSlots = _quarantine.Available,
        };

    /// <returns>Null if the files were marked as unusable.</returns>
    private RecoveredMember? Load(int maxRecentBytes)
    {
        StorageRecovery found = Engine.Recovery;
        long start = Stopwatch.GetTimestamp();

        // Create the cache of recent entries lazily: loading can fall back to an older snapshot, which changes where the replay begins.
        Lazy<RecentEntries> recent = new(() => new RecentEntries(found.Snapshot?.Last ?? Zxid.Zero, maxRecentBytes));
        RecoveredState state = StateRebuild.Run(found, (zxid, entry) => recent.Value.Add(zxid, entry), out TimeSpan snapshotLoad);
        RecoveryStatistics statistics = new(
            snapshotLoad, Stopwatch.GetElapsedTime(start) - snapshotLoad, state.Replayed, state.UnresolvedMismatches);
        if (!FitsRecord(state))
        {
            Engine.SetAside(
                $"its log ends at {state.LastZxid}, although it had committed the transactions up to {_record.Committed}. If the disk of "
                + $"'{_options.LogFiles}' is not mounted, mount it and restart. If all members were restored from a backup, delete "
                + $"'{CommitRecordFile.Name}' on each and restart",
                isPermanent: false);
            return null;
        }

        if (_options.RepairsDamage && _record.MatchedAt > Zxid.Zero && state.MismatchSince is { } since && since <= _record.MatchedAt)
        {
            Engine.SetAside($"its tree at {since} does not match the digest in its own files");
            return null;
        }

        if (found.Snapshot is null && (IsTrusted || MayBootstrap))
        {
            using SnapshotFileWriter file = Engine.BeginSnapshot(state.LastZxid);
            new ReceivedState(state).WriteTo(file);
        }

        return new RecoveredMember(state, recent.Value, AcceptedEpoch, CurrentEpoch, statistics);
    }

    /// <summary>
    /// Whether the files contain every transaction that the commit record marks as committed. Resets the record if it describes a different
    /// history.
    /// </summary>
    private bool FitsRecord(RecoveredState state)
    {
        IdentityView tree = EnsembleIdentity.Read(state.Tree, state.LastZxid);
        if (_record.Id != Guid.Empty && tree.IsKnown && tree.Id != _record.Id && (tree.Id != Guid.Empty || tree.TreeAt >= _record.Committed))
        {
            // Apache ZooKeeper or an operator has replaced the history, so the commit record is obsolete.
            Commits.Replace(_record = CommitRecord.None);
        }

        if (state.LastZxid >= _record.Committed)
            return true;
        if (_options is { RepairsDamage: true, ForceSync: true })
            return false;

        // Repair is off, or fsync is off and a power loss may have shortened the log. Accept the log and reset the commit record.
        Commits.Replace(_record = CommitRecord.None);
        return true;
    }

    public void Close()
    {
        _recorder.Dispose();
        Engine.Close();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _recorder.Dispose();
        Engine.Dispose();
    }

    private void Announce(int epoch)
    {
        if (epoch > Epochs.Current)
            Engine.RequireDirectories();
        Epochs.Announce(epoch);
    }
}

/// <summary>A member's recovered state, its most recent log entries and the epochs that are stored on disk.</summary>
internal sealed record RecoveredMember(
    RecoveredState State, RecentEntries Recent, int AcceptedEpoch, int CurrentEpoch, RecoveryStatistics Statistics);
