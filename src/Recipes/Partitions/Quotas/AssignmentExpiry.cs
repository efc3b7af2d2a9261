using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>
/// Lets the oldest member delete an assignment when every member has read it, so that an idle group stores only its members and locks. There is
/// no timeout, because a slow member would never learn its share. A crashed one disappears with its session.
/// </summary>
internal sealed class AssignmentExpiry(RecipeContext context, Group group, AssignmentEviction eviction, string self)
{
    private static readonly Backoff Checks = new(TimeSpan.FromMilliseconds(50), TimeSpan.FromMinutes(1));

    private long _written;
    private long _seenAt;

    /// <summary>Returns the time until the next step is due, or null if there is nothing to delete.</summary>
    public async Task<TimeSpan?> StepAsync(PartitionGroupView view, CancellationToken stop)
    {
        if (view is not { IsTemporary: true, IsWritten: true, Assignment: { } assignment } || view.Oldest != self || !view.Members.Values.All(assignment.Covers))
            return null;
        if (_written != view.Written)
            (_written, _seenAt) = (view.Written, context.Time.GetTimestamp());

        try
        {
            if (await IsReadByAllAsync(view, stop))
                await eviction.DeleteAsync(view.Version, stop);
        }
        catch (CoordinationException e) when (!RetryRules.IsTransient(e))
        {
            // The group also works with a stored assignment.
        }

        // A deletion can lose a race, so the checks end only when the view shows it.
        return Checks.After(context.Time.GetElapsedTime(_seenAt) / 4, lasted: TimeSpan.Zero);
    }

    private async Task<bool> IsReadByAllAsync(PartitionGroupView view, CancellationToken stop)
    {
        IReadOnlyList<string> references = await context.Client.NamesAsync(PartitionAssignment.PathOf(group.Path.Parent), stop);
        HashSet<string> readers = AssignmentReference.ReadersOf(view.Version, references).Append(self).ToHashSet(StringComparer.Ordinal);

        // The view's members can be older than its assignment.
        return readers.IsSupersetOf(view.Members.Keys) && (await group.ReadZnodesAsync(stop)).All(member => readers.Contains(member.Path.Name));
    }
}
