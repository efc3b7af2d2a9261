using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Storage;
using Coordination.Simulation.Disk;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Ensemble;

/// <summary>A durable copy of a disk, with the matching shadow log.</summary>
internal sealed record DiskCopy(SimulatedDisk Disk, ShadowLog Shadow);

/// <content>Replaces and restores the disk. The caller decides whether the ensemble can afford the loss.</content>
internal sealed partial class SimulatedServer
{
    /// <summary>The directory of the logs.</summary>
    public const string LogFiles = Log + "/version-2";

    /// <summary>The directory of the snapshots.</summary>
    public const string SnapshotFiles = Data + "/version-2";

    /// <summary>How many sets of files the quarantine folder holds.</summary>
    public const int QuarantineLimit = 3;

    private const int RecordDelay = 5000;

    private CommitRecord _record;
    private (Guid Id, HistoryTraits Traits) _synced;
    private bool _isRecordDue;

    /// <summary>The directories of the snapshots and logs that are in use.</summary>
    public static string[] DataDirectories => [SnapshotFiles, LogFiles];

    /// <summary>The directories of the quarantine folder.</summary>
    public static IEnumerable<string> QuarantineDirectories =>
        from slot in Enumerable.Range(1, QuarantineLimit)
        from root in (string[])[Data, Log]
        select $"{root}/{Quarantine.Name}/{slot}/version-2";

    /// <summary>The faults that were injected into its data.</summary>
    public DiskCondition Condition { get; private set; } = new();

    /// <summary>Whether its data is lost or set aside, and no leader has given it a history since. Then it has no vote.</summary>
    public bool HasLostData => Condition.IsWiped || Condition.IsSetAside;

    /// <summary>Whether it knows the identity of its ensemble, also after a power loss.</summary>
    public bool KnowsIdentity => Store?.Commits.TryRead() is { } record && record.Id != Guid.Empty;

    /// <summary>Whether the quarantine folder has space for another set of files.</summary>
    public bool HasQuarantineRoom => new Quarantine(Disk, StorageOptions).Room > 0;

    /// <summary>Copies the disk. No write may be in flight.</summary>
    public DiskCopy CopyDisk()
    {
        _world.Probes.Hit("disk-copied");
        return new DiskCopy(Disk.Copy(), Shadow.Copy());
    }

    /// <summary>Gives the stopped server an empty disk.</summary>
    public void LoseDisk() => Exchange("disk-lost", new DiskCopy(new SimulatedDisk(), new ShadowLog()), new DiskCondition { IsWiped = true });

    /// <summary>Gives the stopped server an empty disk with which it may vote, as the file <c>initialize</c> does.</summary>
    public void Initialize() => Exchange("disk-lost", new DiskCopy(new SimulatedDisk(), new ShadowLog()), new DiskCondition());

    /// <summary>Restores the stopped server's disk from a copy.</summary>
    public void SetBack(DiskCopy copy) => Exchange("disk-set-back", copy, new DiskCondition());

    /// <summary>Gives the stopped server a disk with committed transactions that its ensemble lacks.</summary>
    public void BecomeStranger(DiskCopy copy) => Exchange("disk-foreign", copy, new DiskCondition { IsStranger = true });

    /// <summary>Empties the stopped server's quarantine folder, as an operator would.</summary>
    public void EmptyQuarantine()
    {
        foreach (string directory in QuarantineDirectories)
        {
            foreach (DiskEntry entry in Disk.List(directory))
                Disk.Delete($"{directory}/{entry.Name}");
            Disk.SyncDirectory(directory);
        }

        Condition.Quarantined.Clear();
    }

    /// <summary>Accepts the loss of the stopped server's data, as an operator would.</summary>
    public void AcceptDataLoss() => Disk.Put($"{Data}/{Salvage.PermissionName}", []);

    private void Exchange(string probe, DiskCopy copy, DiskCondition condition)
    {
        _world.Probes.Hit(probe);
        (Disk, Shadow, Condition) = (copy.Disk, copy.Shadow, condition);
        _world.Trace.Add(_world.Now, Sid, "has another disk", Shadow.DurableCount);
        _world.Rules.DiskExchanged(this);
    }

    private void StartWithoutFiles(string reason, bool hasAcceptedLoss)
    {
        // A discarded history no longer makes the member foreign. Its files must still reach the quarantine folder.
        if (hasAcceptedLoss && Condition.IsStranger)
            (Shadow, Condition) = (new ShadowLog(), new DiskCondition { IsDoubted = true });
        _world.Rules.StartedWithoutFiles(this, reason);
    }

    private void RegainVote()
    {
        if (!Condition.IsWiped)
            return;
        Condition.IsWiped = false;
        _world.Probes.Hit("vote-regained");
    }

    /// <summary>Writes the commit record a moment after it changes, as the real host does on a timer thread.</summary>
    private void RecordCommits(CommitRecord record)
    {
        if (!IsCurrent || record == _record)
            return;
        _record = record;
        if (!_isRecordDue)
            Later(RecordDelay, WriteRecord);
        _isRecordDue = true;
    }

    private void WriteRecord()
    {
        _isRecordDue = false;
        try
        {
            Store!.Commits.Write(_record, sync: (_record.Id, _record.Traits) != _synced);
            _synced = (_record.Id, _record.Traits);
        }
        catch (DiskSyncException failed)
        {
            // The real host continues here. The simulated disk fails only one fsync, so the log would never see the failure.
            DiskFailed(failed);
        }
        catch (DiskException)
        {
            _world.Probes.Hit("commit-record-torn");
        }
    }
}
