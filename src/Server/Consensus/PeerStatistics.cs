using Coordination.Server.Statistics;

namespace Coordination.Server.Consensus;

/// <summary>Counts a member's consensus activity across its roles.</summary>
internal sealed class PeerStatistics
{
    private readonly Dictionary<long, (long Diffs, long Snapshots)> _syncs = [];

    /// <summary>How often the member has started to look for a leader, including at startup.</summary>
    public long Elections { get; set; }

    /// <summary>Entries proposed as the leader.</summary>
    public long Proposals { get; set; }

    /// <summary>Entries committed as the leader.</summary>
    public long Commits { get; set; }

    /// <summary>COMMIT and INFORM packets received as a serving learner.</summary>
    public long CommitsReceived { get; set; }

    /// <summary>Session revalidations answered by the leader.</summary>
    public long Revalidations { get; set; }

    /// <summary>Learners synchronized with DIFF or TRUNC.</summary>
    public long DiffSyncs { get; private set; }

    /// <summary>Learners synchronized with SNAP.</summary>
    public long SnapshotSyncs { get; private set; }

    /// <summary>Milliseconds from starting to look for a leader until taking a role.</summary>
    public Distribution ElectionTime { get; } = new();

    /// <summary>Milliseconds from becoming a learner until UPTODATE.</summary>
    public Distribution SyncTime { get; } = new();

    /// <summary>How many times this member has sent a given server a DIFF or TRUNC, and how many times a snapshot.</summary>
    public (long Diffs, long Snapshots) SyncsOf(long sid) => _syncs.GetValueOrDefault(sid);

    /// <summary>Counts a synchronization. A learner can claim any id, so only configured members are counted individually.</summary>
    public void AddSync(long sid, bool isMember, bool isSnapshot)
    {
        (int diffs, int snapshots) = isSnapshot ? (0, 1) : (1, 0);
        DiffSyncs += diffs;
        SnapshotSyncs += snapshots;
        if (isMember)
            _syncs[sid] = (SyncsOf(sid).Diffs + diffs, SyncsOf(sid).Snapshots + snapshots);
    }

    public void Reset()
    {
        Elections = Proposals = Commits = CommitsReceived = Revalidations = DiffSyncs = SnapshotSyncs = 0;
        ElectionTime.Reset();
        SyncTime.Reset();
        _syncs.Clear();
    }
}
