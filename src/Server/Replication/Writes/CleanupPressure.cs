using Coordination.Server.Operations;
using Coordination.Server.Tree;

namespace Coordination.Server.Replication;

/// <summary>Tells whether empty containers must be deleted at once, because the tree or a quota is half full and they could fill it.</summary>
internal sealed class CleanupPressure(TreeLimit limit)
{
    /// <summary>For how many milliseconds a result stays valid. A check reads every quota.</summary>
    public const int CheckInterval = 100;

    /// <summary>A quota with fewer znodes does not count, so that a small one cannot hurry the cleanup of every application.</summary>
    private const int FewestZnodes = 5000;

    private long _validUntil = long.MinValue;
    private bool _isHigh;

    public bool IsHigh(DataTree tree, QuotaTable quotas, long now)
    {
        if (now >= _validUntil)
        {
            _validUntil = now + CheckInterval;
            _isHigh = tree.MemoryBytes > limit.Bytes / 2 || quotas.All.Any(quota => IsHalfFull(tree, quota));
        }

        return _isHigh;
    }

    // A default limit rejects nothing before the tree is two-thirds full.
    private static bool IsHalfFull(DataTree tree, Quota quota) =>
        Read(tree, quota.LimitsPath) is { IsDefault: false, CountHardLimit: >= 0 and long most }
        && Read(tree, quota.UsagePath)?.Count > Math.Max(most / 2, FewestZnodes);

    private static QuotaText? Read(DataTree tree, string path) =>
        tree.Find(path) is { } znode ? QuotaText.Read(znode.Data.Span, keepsOthers: false) : null;
}
