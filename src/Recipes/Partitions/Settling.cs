using System.Collections.Immutable;

namespace Coordination.Recipes;

/// <summary>
/// Decides when a group with fewer partitions than members lets the members' random IDs pick the owners. Otherwise the instance that started
/// first would run all such partitioners. A dead member looks like a live one, so the members must first stay the same for a while.
/// </summary>
internal sealed class Settling(RecipeContext context)
{
    public static readonly TimeSpan Delay = TimeSpan.FromMinutes(1);

    private ImmutableDictionary<string, string>? _members;
    private long _changedAt;

    /// <summary>Returns the time until the group is settled, or null if that would move no partition.</summary>
    public TimeSpan? Remaining(PartitionGroupView view, PartitionSet set)
    {
        if (!ReferenceEquals(view.Members, _members))
            _changedAt = context.Time.GetTimestamp();
        _members = view.Members;
        if (set.Keys.Length >= view.Members.Count || view.Correction(set) is not null || (view with { IsSettled = true }).Correction(set) is null)
            return null;

        TimeSpan expiry = 2 * context.Client.Session.Timeout;
        return (expiry > Delay ? expiry : Delay) - context.Time.GetElapsedTime(_changedAt);
    }
}
