namespace Coordination.Recipes;

/// <summary>
/// Decides when a member stands by, so that a bad release gets no work that runs well elsewhere. It does no I/O. A member stands by in two
/// cases: it is new while another member reports a crash loop, or it is the only member whose partitions all fail.
/// </summary>
/// <param name="self">The ID of the member.</param>
/// <param name="allFailedAt">Returns the timestamp of the latest failure, if there are partitions and all of them keep failing.</param>
internal sealed class StandbyRule(TimeProvider time, string self, Func<IEnumerable<string>, long?> allFailedAt)
{
    /// <summary>How long a new member stands by during a crash loop.</summary>
    public static readonly TimeSpan Probation = TimeSpan.FromSeconds(30);

    /// <summary>How long a failing member stands by before it is tried again.</summary>
    public static readonly TimeSpan Rest = TimeSpan.FromMinutes(5);

    /// <summary>How long the others get to notice a fault that affects all members.</summary>
    public static readonly TimeSpan Notice = TimeSpan.FromSeconds(3);

    /// <summary>How long partitions that a member has just received may take to fail.</summary>
    public static readonly TimeSpan Doubt = TimeSpan.FromSeconds(30);

    private bool _isNew = true;
    private long? _failingAt;
    private long? _aloneSince;
    private long? _clearedAt;
    private Standby? _standby;
    private (long? Since, HashSet<string> Before) _inheritance = (null, []);
    private (PartitionState? State, PartitionSet Set) _exclusive = (null, PartitionSet.Empty);

    /// <param name="owned">The partitions that the member runs.</param>
    public Announcement Update(PartitionState state, bool seesCrashLoop, HashSet<string> owned)
    {
        PartitionGroupView view = state.View;
        long now = time.GetTimestamp();
        long? failedAt = allFailedAt(owned);
        bool othersFail = Others(view).Any(static notes => notes.IsFailing);
        if (failedAt is not null || _standby is { IsFailing: true })
            _failingAt = now;

        // Of two members that publish their failure at once, the later one sees both notes.
        _aloneSince = view.Notes.GetValueOrDefault(self).IsFailing && !othersFail ? _aloneSince ?? now : null;
        if (_aloneSince is { } alone && failedAt is { } last && time.GetElapsedTime(alone, last) >= Notice && !IsWithin(_clearedAt, Rest))
            _standby ??= new(now, IsFailing: true, Reporters: [], GivenUp: owned);
        if (_isNew && view.Notes.Where(static one => one.Value.SeesCrashLoop).Select(static one => one.Key).ToArray() is [_, ..] reporters)
            _standby = new(now, IsFailing: false, reporters, GivenUp: []);
        _isNew = false;

        // If the fault is not this member's, another standby would only move the partitions back and forth.
        bool isCleared = _standby is { IsFailing: true } && CanLeaveWork(state) && FailsElsewhere(_standby.GivenUp, state);
        _clearedAt = isCleared ? now : _clearedAt;
        if (_standby is not null && (isCleared || !CanLeaveWork(state) || IsOver(_standby, view, othersFail)))
            End();
        if (view.State != AssignmentState.Stored)
            return new(state.Set);

        MemberNotes notes = new(seesCrashLoop, IsWithin(_failingAt, Doubt), StandsBy: _standby is not null, InheritedFailures(view, owned, now));
        return new(_standby is null ? state.Set : ExclusiveSet(state), notes);
    }

    private IEnumerable<MemberNotes> Others(PartitionGroupView view) => view.Notes.Where(one => one.Key != self).Select(static one => one.Value);

    private bool IsWithin(long? instant, TimeSpan period) => instant is { } then && time.GetElapsedTime(then) < period;

    // A member that has lived long enough to report a loop is replaced in a deployment, which would otherwise pile the work on the last one.
    private bool IsOver(Standby standby, PartitionGroupView view, bool othersFail) => standby.IsFailing
        ? othersFail || !IsWithin(standby.Since, Rest)
        : !Array.TrueForAll(standby.Reporters, view.Members.ContainsKey) || !IsWithin(standby.Since, Probation);

    private bool CanLeaveWork(PartitionState state) =>
        state.View.State == AssignmentState.Stored && ExclusiveSet(state).Keys.Length < state.Set.Keys.Length;

    /// <summary>Whether the partitions fail on all their new owners too, or no longer exist.</summary>
    private bool FailsElsewhere(HashSet<string> givenUp, PartitionState state) => state.View.Assignment!.Shares
        .Where(share => share.Partitions.Any(name => givenUp.Contains(name) && !ExclusiveSet(state).Contains(name)))
        .All(share => state.View.Notes.GetValueOrDefault(share.Owner).InheritsFailures);

    /// <summary>Whether the partitions that this member has just received from a failing member all fail here too.</summary>
    private bool InheritedFailures(PartitionGroupView view, HashSet<string> owned, long now)
    {
        bool isHeir = Others(view).Any(static notes => notes is { StandsBy: true, IsFailing: true });
        _inheritance = isHeir ? (_inheritance.Since ?? now, _inheritance.Before) : (null, owned);
        return IsWithin(_inheritance.Since, Doubt) && allFailedAt(owned.Except(_inheritance.Before, StringComparer.Ordinal)) is not null;
    }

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

    /// <param name="Reporters">The members that reported the crash loop.</param>
    /// <param name="GivenUp">The partitions that failed.</param>
    private sealed record Standby(long Since, bool IsFailing, string[] Reporters, HashSet<string> GivenUp);
}
