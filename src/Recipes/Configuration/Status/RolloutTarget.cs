using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The zxids that instances must reach in a rollout. Each subtree's zxid is read once, when a report first mentions it.</summary>
/// <param name="layout">The layout of the write, or null if it is not known.</param>
internal sealed class RolloutTarget(ICoordinationClient client, ZnodePath root, ConfigurationLayout? layout)
{
    /// <summary>The zxid of each subtree, or null if this client cannot read it.</summary>
    private readonly Dictionary<string, long?> _zxids = new(StringComparer.Ordinal);
    private readonly Dictionary<ZnodePath, SubtreeSnapshot> _snapshots = [];
    private readonly Dictionary<(ZnodePath, ConfigurationLayout), HashSet<string>> _keys = [];
    private readonly Dictionary<(ZnodePath, ConfigurationLayout), ConfigurationValues> _values = [];

    /// <summary>Determines from an instance's report whether the instance has reached the target.</summary>
    /// <param name="writtenAt">The mzxid of the report's znode.</param>
    /// <param name="earlier">The instance's report when the rollout began, or null.</param>
    /// <returns>The state, its reason, and whether an unknown state may still change.</returns>
    public async Task<(RolloutState State, string? Reason, bool IsPending)> CompareAsync(
        InstanceReport report, long writtenAt, InstanceReport? earlier, CancellationToken cancellationToken)
    {
        if (layout is not null && report.Layout != layout)
            return (RolloutState.Unknown, $"The instance uses the {report.Layout} layout, not {layout}.", false);

        foreach (string subtree in report.Zxids.Keys)
        {
            if (!_zxids.TryGetValue(subtree, out long? target))
                _zxids[subtree] = target = await ReadAsync(PathOf(subtree), cancellationToken);
            if (target is null)
                return (RolloutState.Unknown, "This client has no permission to read the instance's configuration.", false);
        }

        // An instance that failed to read the configuration cannot report the zxid of the latest change. Treat the change as processed
        // if the instance wrote its report after that change.
        bool isProcessed = report.ReadFailed ? report.Zxids.Keys.All(subtree => writtenAt > _zxids[subtree]) : IsReachedBy(report);
        string? rejection = report.Rejection is { } text ? InstanceReport.Clean(text) : null;
        if (isProcessed && rejection is null && report.LostSubscriber is { } lost)
            return (RolloutState.Unknown, InstanceReport.Clean(lost), false);
        if (isProcessed && rejection is null && DelayOf(report, earlier) is { } delay)
            return (RolloutState.Unknown, InstanceReport.Clean(delay.Message), delay.IsPending);
        if (isProcessed)
            return (rejection is null ? RolloutState.Applied : RolloutState.Rejected, rejection, false);
        return (RolloutState.Unknown, "The instance has not confirmed the latest change." + (report.ReadFailed ? $" {rejection}" : ""), true);
    }

    /// <summary>Whether a reported key is stored. The instance must have reached the target, so that its subtrees have been read.</summary>
    public bool IsStored(InstanceReport report, string key) => report.Zxids.Keys.Any(subtree => KeysOf(PathOf(subtree), report.Layout).Contains(key));

    /// <summary>Whether an instance has processed the current configuration, whatever it made of it.</summary>
    public bool IsReachedBy(InstanceReport report) => !report.ReadFailed && report.Zxids.All(processed =>
        _zxids.GetValueOrDefault(processed.Key) is { } target && (target == 0 ? processed.Value == 0 : processed.Value >= target));

    /// <summary>Returns the keys of each subtree of an instance that has reached the target.</summary>
    public IEnumerable<ConfigurationValues> ValuesOf(InstanceReport report) => report.Zxids.Keys.Select(subtree => ValuesOf(PathOf(subtree), report.Layout));

    /// <summary>After a change, only the subscribers to the options that it concerns count.</summary>
    private static SubscriberDelay? DelayOf(InstanceReport report, InstanceReport? earlier)
    {
        long? before = earlier?.Zxids.Values.Max();
        bool hasChanged = report.Zxids.Values.Max() > before;
        return report.Subscribers?.OfType<SubscriberDelay>().Where(delay => !hasChanged || delay.Zxid > before).MaxBy(static delay => delay.IsPending);
    }

    private ZnodePath PathOf(string subtree) => subtree == "/" ? root : root / subtree;

    private HashSet<string> KeysOf(ZnodePath subtree, ConfigurationLayout reported)
    {
        if (!_keys.TryGetValue((subtree, reported), out HashSet<string>? names))
            _keys[(subtree, reported)] = names = new(ValuesOf(subtree, reported).Keys.Keys.Select(InstanceReport.Clean), StringComparer.OrdinalIgnoreCase);
        return names;
    }

    private ConfigurationValues ValuesOf(ZnodePath subtree, ConfigurationLayout reported)
    {
        if (!_values.TryGetValue((subtree, reported), out ConfigurationValues? values))
        {
            var keys = new ConfigurationKeys([subtree], reported, warn: static _ => { });
            keys.Apply(new(_snapshots[subtree].Znodes.ToDictionary(static znode => znode.Path, static znode => (Znode?)znode), IsComplete: true));
            _values[(subtree, reported)] = values = keys.Values;
        }

        return values;
    }

    private async Task<long?> ReadAsync(ZnodePath subtree, CancellationToken cancellationToken)
    {
        try
        {
            SubtreeSnapshot snapshot = await SubtreeSnapshot.ReadAsync(client, [subtree], cancellationToken);
            _snapshots[subtree] = snapshot;
            return snapshot.Znodes.Select(SourceProgress.ZxidOf).DefaultIfEmpty().Max();
        }
        catch (AccessDeniedException)
        {
            return null;
        }
    }
}
