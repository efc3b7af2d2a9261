namespace Coordination.Recipes;

/// <summary>
/// Decides when a member stands by, so that a bad release gets no work that runs well elsewhere. It does no I/O. A member stands by in two
/// cases: it is new while another member reports a crash loop, or it is the only member whose partitions all fail.
/// </summary>
/// <param name="self">The ID of the member.</param>
internal sealed class StandbyRule(TimeProvider time, string self)
{
    /// <summary>How long a new member stands by during a crash loop.</summary>
    public static readonly TimeSpan Probation = TimeSpan.FromSeconds(30);

    /// <summary>How long a failing member stands by before it is tried again.</summary>
    public static readonly TimeSpan Rest = TimeSpan.FromMinutes(5);

    /// <summary>How long the others get to notice a fault that affects all members.</summary>
    public static readonly TimeSpan Notice = TimeSpan.FromSeconds(3);

    /// <summary>How long a member stays failing without proof. Partitions that it has just received have yet to fail.</summary>
    public static readonly TimeSpan Doubt = TimeSpan.FromSeconds(30);

    private bool _isNew = true;
    private long? _failingAt;
    private long? _aloneSince;
    private (long Since, bool IsFailing)? _standby;
    private (PartitionState? State, PartitionSet Set) _exclusive = (null, PartitionSet.Empty);

    /// <param name="owned">The number of partitions that the member runs.</param>
    /// <param name="allFailedAt">The timestamp of the latest failure, if all of those keep failing.</param>
    public Announcement Update(PartitionState state, bool seesCrashLoop, int owned, long? allFailedAt)
    {
        PartitionGroupView view = state.View;
        long now = time.GetTimestamp();
        bool othersFail = view.Notes.Any(member => member.Key != self && member.Value.IsFailing);
        if (allFailedAt is not null || _standby is { IsFailing: true })
            _failingAt = now;

        // Of two members that publish their failure at once, the later one sees both notes.
        _aloneSince = view.Notes.GetValueOrDefault(self).IsFailing && !othersFail ? _aloneSince ?? now : null;
        bool failsAlone = _aloneSince is { } alone && allFailedAt is { } failedAt && time.GetElapsedTime(alone, failedAt) >= Notice;
        bool joinsLoop = _isNew && view.Notes.Values.Any(static notes => notes.SeesCrashLoop);
        _isNew = false;
        if (failsAlone || joinsLoop)
            _standby ??= (now, failsAlone);

        if (_standby is { } standby && (IsOver(standby.Since, standby.IsFailing, othersFail) || !CanLeaveWork(state)))
            End();
        if (view.State != AssignmentState.Stored)
            return new(state.Set);

        // Otherwise two members would pass one broken partition back and forth.
        bool isFailing = _failingAt is { } last && time.GetElapsedTime(last) < (owned == 0 ? Rest : Doubt);
        return new(_standby is null ? state.Set : ExclusiveSet(state), new(seesCrashLoop, isFailing, StandsBy: _standby is not null));
    }

    private bool IsOver(long since, bool isFailing, bool othersFail) =>
        isFailing ? othersFail || time.GetElapsedTime(since) >= Rest : time.GetElapsedTime(since) >= Probation;

    private bool CanLeaveWork(PartitionState state) =>
        state.View.State == AssignmentState.Stored && ExclusiveSet(state).Keys.Length < state.Set.Keys.Length;

    private void End()
    {
        _standby = null;
        _aloneSince = null;
    }

    /// <summary>Returns the member's partitions that no working member can run. With equal lists, there are none.</summary>
    private PartitionSet ExclusiveSet(PartitionState state)
    {
        if (ReferenceEquals(state, _exclusive.State))
            return _exclusive.Set;

        PartitionGroupView view = state.View;
        Dictionary<string, string> others = view.Members
            .Where(member => member.Key != self && !view.Notes.GetValueOrDefault(member.Key).StandsBy).ToDictionary(StringComparer.Ordinal);

        // An owner keeps its partitions until it has added its new set to the assignment.
        IEnumerable<string> shared = view.Assignment!.Shares
            .Where(share => share.Sets.Any(others.ContainsValue) || (others.TryGetValue(share.Owner, out string? digest) && !view.Assignment.Covers(digest)))
            .SelectMany(static share => share.Partitions);
        _exclusive = (state, new(state.Set.Keys.Except(shared, StringComparer.Ordinal)));
        return _exclusive.Set;
    }
}
