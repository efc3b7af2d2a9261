namespace Coordination.Simulation.Rules;

/// <summary>The faults injected into a member's data, which determine the behavior that the invariant checks expect.</summary>
internal sealed class DiskCondition
{
    /// <summary>The disk was replaced by an empty one, and the member runs with <c>db.autocreate=no</c>.</summary>
    public bool IsWiped { get; set; }

    /// <summary>The disk holds committed transactions that the ensemble never had or has lost. The member must not join.</summary>
    public bool IsForeign { get; init; }

    /// <summary>A bit was flipped in a file. The member may not have noticed, because it does not read every file.</summary>
    public bool IsDamaged { get; set; }

    /// <summary>The tree was changed in memory, without a transaction.</summary>
    public bool HasDiverged { get; set; }

    /// <summary>The member has asked its storage to mark its files as unusable, so it may ignore them when it restarts.</summary>
    public bool IsSuspect { get; set; }

    /// <summary>The member has marked its files as unusable, and has not installed a snapshot since.</summary>
    public bool IsSetAside { get; set; }

    /// <summary>The files that were marked as unusable.</summary>
    public DataFile[] SetAsideFiles { get; set; } = [];

    /// <summary>The files that must be in the quarantine folder.</summary>
    public List<DataFile> Quarantined { get; } = [];

    /// <summary>Whether the member can vote, both now and after a restart.</summary>
    public bool IsReliable => !IsWiped && !IsForeign && !IsDamaged && !IsSetAside;
}

/// <summary>A snapshot or log file, identified independently of its directory.</summary>
/// <param name="Name">The file name without its directory.</param>
/// <param name="Hash">The hash of its content.</param>
internal readonly record struct DataFile(string Name, ulong Hash);
