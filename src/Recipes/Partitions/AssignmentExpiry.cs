using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Deletes an assignment when every member has read it, so that an idle group stores only its members and locks.</summary>
internal sealed class AssignmentExpiry(RecipeContext context, ZnodePath members, AssignmentEviction eviction, string self)
{
    /// <summary>How long an assignment waits for a member that may have crashed.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(50);

    private (long Created, int Version) _seen;
    private long? _seenAt;

    /// <summary>Returns the time until the next step is due, or null if there is nothing to delete.</summary>
    public async Task<TimeSpan?> StepAsync(PartitionGroupView view, CancellationToken stop)
    {
        if (_seen != (view.Created, view.Version))
            _seenAt = view.Created == 0 ? null : context.Time.GetTimestamp();
        _seen = (view.Created, view.Version);
        if (_seenAt is not { } seenAt)
            return null;

        // The others wait longer, and are needed only if the oldest member has crashed.
        bool isOldest = view.Oldest == self;
        TimeSpan wait = (isOldest ? Lifetime : 2 * Lifetime) - context.Time.GetElapsedTime(seenAt);
        if (wait > TimeSpan.Zero && !isOldest)
            return wait;

        try
        {
            if (wait > TimeSpan.Zero && !await IsReadByAllAsync(view, stop))
                return CheckInterval;

            await eviction.DeleteAsync(view.Version, stop);
        }
        catch (CoordinationException e) when (!RetryRules.IsTransient(e))
        {
            // The group also works with a stored assignment.
        }

        _seenAt = null;
        return null;
    }

    /// <summary>Lists the members again, because the view's can be older than its assignment.</summary>
    private async Task<bool> IsReadByAllAsync(PartitionGroupView view, CancellationToken stop)
    {
        if (!view.IsStored)
            return false;

        IReadOnlyList<string> references = await context.Client.NamesAsync(PartitionAssignment.PathOf(members.Parent), stop);
        IReadOnlyList<string> ids = await context.Client.NamesAsync(members, stop);
        return !ids.Except(AssignmentReference.ReadersOf(view.Version, references), StringComparer.Ordinal).Any();
    }
}
