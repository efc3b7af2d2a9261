using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The zxids that instances must reach in a rollout. Each subtree's zxid is read once, when a report first mentions it.</summary>
/// <param name="layout">The layout of the write, or null if it is not known.</param>
internal sealed class RolloutTarget(ICoordinationClient client, ZnodePath root, ConfigurationLayout? layout)
{
    /// <summary>The zxid of each subtree, or null if this client cannot read it.</summary>
    private readonly Dictionary<string, long?> _zxids = new(StringComparer.Ordinal);

    /// <summary>Determines from an instance's report whether the instance has reached the target.</summary>
    /// <param name="writtenAt">The mzxid of the report's znode.</param>
    /// <returns>The state, its reason, and whether an unknown state may still change.</returns>
    public async Task<(RolloutState State, string? Reason, bool IsPending)> CompareAsync(
        InstanceReport report, long writtenAt, CancellationToken cancellationToken)
    {
        if (layout is not null && report.Layout != layout)
            return (RolloutState.Unknown, $"The instance uses the {report.Layout} layout, not {layout}.", false);

        bool isProcessed = true;
        foreach ((string subtree, long processed) in report.Zxids)
        {
            if (!_zxids.TryGetValue(subtree, out long? target))
                _zxids[subtree] = target = await ReadAsync(subtree == "/" ? root : root / subtree, cancellationToken);
            if (target is null)
                return (RolloutState.Unknown, "This client has no permission to read the instance's configuration.", false);

            // An instance that failed to read the configuration cannot report the zxid of the latest change. Treat the change as processed
            // if the instance wrote its report after that change.
            isProcessed &= report.ReadFailed ? writtenAt > target : target == 0 ? processed == 0 : processed >= target;
        }

        string? rejection = report.Rejection is { } text ? InstanceReport.Clean(text) : null;
        if (isProcessed)
            return (rejection is null ? RolloutState.Applied : RolloutState.Rejected, rejection, false);
        return (RolloutState.Unknown, "The instance has not confirmed the latest change." + (report.ReadFailed ? $" {rejection}" : ""), true);
    }

    private async Task<long?> ReadAsync(ZnodePath subtree, CancellationToken cancellationToken)
    {
        try
        {
            SubtreeSnapshot snapshot = await SubtreeSnapshot.ReadAsync(client, [subtree], cancellationToken);
            return snapshot.Znodes.Select(InstanceReport.ZxidOf).DefaultIfEmpty().Max();
        }
        catch (AccessDeniedException)
        {
            return null;
        }
    }
}
