using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>What the consumers of one client know about an item. It changes only in the backlog's turn.</summary>
/// <remarks>A consumer that has reserved it only reads it, and returns what it has learned as a <see cref="ClaimResult"/>.</remarks>
internal sealed class BacklogEntry(string name, long dueAt)
{
    /// <summary>Whether the item's znode changed while the entry was in use.</summary>
    private bool _missedChange;
    private bool _isUnreadable;

    /// <summary>Whether a consumer of this client has failed on it or postponed it. The item may have no record.</summary>
    private bool _wasPostponed;

    /// <summary>Whether an operator's request for a retry is waiting.</summary>
    private bool _isUrgent;

    /// <summary>The mzxid of the latest such request. It counts once, because this client may be unable to clear it.</summary>
    private long _urgedBy;

    public string Name { get; } = name;

    /// <summary>The due time in milliseconds since the Unix epoch. Another client may have written any value.</summary>
    public long DueAt { get; } = dueAt;

    public bool IsInUse { get; private set; }

    /// <summary>The zxids of the item's znode, or null before it is read.</summary>
    public (long Created, long Modified)? Zxids { get; private set; }

    public StoredAttempts? Record { get; private set; }

    /// <summary>The local timestamp before which a crash delay is known to last.</summary>
    public long NotBefore { get; private set; } = long.MinValue;

    /// <summary>The local timestamp at which the item first had to wait for the <see cref="CrashGate"/>, or null.</summary>
    public long? AtGateSince { get; private set; }

    public bool IsAvailable => !IsInUse && !_isUnreadable;

    public bool IsParked => Record is { Data.IsParked: true };

    /// <summary>Whether the <see cref="RetrySchedule"/> decides when the item runs, and not its position.</summary>
    public bool IsTried => !_isUrgent && (_wasPostponed || Record is not null);

    public void Reserve() => (IsInUse, _isUrgent) = (true, false);

    /// <returns>Whether the item's znode must be read again.</returns>
    public bool Return(ClaimResult result)
    {
        bool hasChanged = _missedChange || result.IsGone;
        (IsInUse, _missedChange, Record) = (false, false, result.Record);
        (Zxids, NotBefore) = (result.Zxids ?? Zxids, result.NotBefore ?? NotBefore);
        _isUnreadable |= result.IsUnreadable;
        return hasChanged;
    }

    public void MissChange() => _missedChange = true;

    public void Postpone() => _wasPostponed = true;

    public void WaitAtGate(long now) => AtGateSince ??= now;

    public void SeeItem(in ZnodeStat stat) => Zxids = (stat.Czxid, stat.Mzxid);

    /// <returns>False if the record belongs to an earlier item of the same name.</returns>
    public bool SeeRecord(Znode? record)
    {
        bool isStale = record is not null && AttemptRecord.IsStale(record.Stat, new() { Czxid = Zxids?.Created ?? 0 });
        Record = isStale ? null : StoredAttempts.Of(record);
        if (record is not null && Record is { Data.RetryNow: true } && _urgedBy != record.Stat.Mzxid)
            (_isUrgent, _urgedBy, _isUnreadable, NotBefore) = (true, record.Stat.Mzxid, false, long.MinValue);
        _isUrgent &= Record is { Data.RetryNow: true };
        return !isStale;
    }
}

/// <summary>What a consumer has learned about an item that it had reserved.</summary>
internal sealed record ClaimResult
{
    public StoredAttempts? Record { get; init; }

    public bool IsCompleted { get; init; }

    public bool IsGone { get; init; }

    public bool IsUnreadable { get; init; }

    public (long Created, long Modified)? Zxids { get; init; }

    public long? NotBefore { get; init; }
}
