using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Deletes an assignment soon after it was written, so that an idle group stores only its members and locks. The members remember it.</summary>
internal sealed class AssignmentExpiry(TimeProvider time, AssignmentEviction eviction, string self)
{
    /// <summary>How long the members have to read a new assignment.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(2);

    private (long Created, int Version) _seen;
    private long? _seenAt;

    /// <summary>Returns the time until the deletion is due, or null if there is nothing to delete.</summary>
    public async Task<TimeSpan?> StepAsync(PartitionGroupView view, CancellationToken stop)
    {
        if (_seen != (view.Created, view.Version))
            _seenAt = view.Created == 0 ? null : time.GetTimestamp();
        _seen = (view.Created, view.Version);
        if (_seenAt is not { } seenAt)
            return null;

        // The others wait longer, and are needed only if the oldest member has crashed.
        TimeSpan wait = (view.Oldest == self ? Lifetime : 2 * Lifetime) - time.GetElapsedTime(seenAt);
        if (wait > TimeSpan.Zero)
            return wait;

        try
        {
            await eviction.DeleteAsync(view.Version, stop);
        }
        catch (CoordinationException e) when (!RetryRules.IsTransient(e))
        {
            // The group also works with a stored assignment.
        }

        _seenAt = null;
        return null;
    }
}
