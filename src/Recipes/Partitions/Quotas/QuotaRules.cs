using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Keeps a group's work running when a quota refuses its assignment.</summary>
internal sealed class QuotaRules(ICoordinationClient client, ZnodePath path, AssignmentEviction eviction)
{
    public const string Refusal = "it would exceed a quota. Delete data, or raise the quota";

    private const int SampledLocks = 32;

    /// <summary>Handles a write that a quota has refused. Returns false if the group must hash.</summary>
    /// <exception cref="CoordinationException">A byte quota is exceeded, so no partition could move.</exception>
    public async Task<bool> TryRememberAsync(PartitionGroupView view, PartitionSet set, CancellationToken stop)
    {
        // Hashing would release locks that the quota may not admit again. A remembered assignment survives a leave without a write.
        if (view.HasOnlyLeaves && (await eviction.EvictAsync(view.Version, stop) || view.State == AssignmentState.Remembered))
            return true;

        if (!await IsAboveByteLimitAsync(set, stop))
            return false;

        // The space of the client's assignments may be enough to get under the limit.
        var full = new CoordinationException(
            ErrorCode.QuotaExceeded, "A byte quota is exceeded. Delete data, or raise the quota.", PartitionAssignment.PathOf(path));
        PerClient<QuotaRefusals>.Of(client).WriteFailed(full);
        throw full;
    }

    /// <summary>Whether a released lock would not be admitted again. The servers then refuse even a write that empties a holder's znode.</summary>
    private async Task<bool> IsAboveByteLimitAsync(PartitionSet set, CancellationToken stop)
    {
        foreach (string name in set.Keys.Take(SampledLocks).Select(set.NameOf))
        {
            ZnodePath guard = LockName.ToPath(path / Partitioner.LocksName, name);
            if (await client.NamesAsync(guard, stop) is [var holder, ..])
            {
                IZnodeTransaction probe = client.BeginTransaction().Set(guard / holder, default).Check(guard, int.MaxValue);
                return (await probe.TryCommitAsync(stop)).Error == ErrorCode.QuotaExceeded;
            }
        }

        return false;
    }
}
