using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Logs when the group sees this member stand by. A member that has given up its failing partitions stays reported as failing.</summary>
internal sealed class StandbyReport(RecipeContext context, ZnodePath path, string self, FailureTracker failures)
{
    private bool _standsBy;
    private long? _restedAt;
    private FailureEntry? _cause;

    /// <summary>Whether the member is reported as failing for partitions that it no longer has.</summary>
    public bool IsActive { get; private set; }

    /// <param name="failure">The latest failure, if all of the member's partitions keep failing.</param>
    public void Update(PartitionGroupView view, FailureEntry? failure)
    {
        MemberNotes notes = view.Notes.GetValueOrDefault(self);
        _cause = failure ?? _cause;
        if (view.Members.ContainsKey(self) && notes.StandsBy != _standsBy)
            Log(notes);
        if (notes is { StandsBy: true, IsFailing: true })
            _restedAt = context.Time.GetTimestamp();

        // The partitions that fail in the next try replace this report.
        bool isActive = _restedAt is { } rested && context.Time.GetElapsedTime(rested) < StandbyRule.Doubt && (notes.StandsBy || failure is null);
        if (isActive != IsActive)
            failures.ReportAllPartitions(isActive ? _cause : null);
        IsActive = isActive;
    }

    private void Log(MemberNotes notes)
    {
        _standsBy = notes.StandsBy;
        if (!notes.StandsBy)
            context.Logger.PartitionStandbyEnded(path);
        else if (notes.IsFailing)
            context.Logger.PartitionStandbyFailing(path, _cause?.Exception, StandbyRule.Rest);
        else
            context.Logger.PartitionStandbyNew(path, StandbyRule.Probation);
    }
}
