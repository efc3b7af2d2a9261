using Coordination.Protocol;
using Coordination.Server.Statistics;

namespace Coordination.Server.Watches;

/// <summary>How many connections each change notified, by event type. Changes without a watcher are not counted.</summary>
internal sealed class WatchStatistics
{
    private readonly Distribution?[] _byType = new Distribution?[(int)WatchEventType.NodeChildrenChanged + 1];

    /// <summary>The number of requests that were rejected because of a watch limit.</summary>
    public long Rejected { get; set; }

    public Distribution Of(WatchEventType type) => _byType[(int)type] ??= new Distribution();

    public void Triggered(WatchEventType type, int watchers) => Of(type).Add(watchers);

    public void Reset() => Array.Clear(_byType);
}
