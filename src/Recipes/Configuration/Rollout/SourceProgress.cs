using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Records the zxids that a configuration source has processed, and whether it applied or rejected them.</summary>
internal sealed class SourceProgress(ZnodePath root, ZnodePath[] subtrees, ConfigurationLayout layout)
{
    private readonly Dictionary<string, long> _zxids = new(StringComparer.Ordinal);
    private bool _hasResult;
    private string? _rejection;
    private bool _readFailed;
    private RejectionCause? _cause;

    public long Zxid => _zxids.Values.DefaultIfEmpty().Max();

    /// <summary>Records the zxids of newly read changes, which count as applied unless <see cref="Reject"/> is called next.</summary>
    public void Advance(SubtreeChanges changes)
    {
        foreach (ZnodePath subtree in subtrees)
        {
            bool isDeleted = changes.Znodes.TryGetValue(subtree, out Znode? top) && top is null;
            long zxid = changes.IsComplete ? 0 : _zxids.GetValueOrDefault(NameOf(subtree));
            foreach (Znode znode in changes.Znodes.Values.OfType<Znode>().Where(znode => znode.Path.IsAtOrBelow(subtree)))
                zxid = Math.Max(zxid, InstanceReport.ZxidOf(znode));
            _zxids[NameOf(subtree)] = isDeleted ? 0 : zxid;
        }

        Reject(reason: null);
    }

    /// <param name="reason">The reason, which must not contain a configuration value, or null to clear the rejection.</param>
    /// <param name="readFailed">Whether the rejected state could not be read, so that its zxid is unknown.</param>
    public void Reject(string? reason, bool readFailed = false, RejectionCause? cause = null) =>
        (_hasResult, _rejection, _readFailed, _cause) = (true, reason, readFailed, cause);

    /// <returns>The status report, or null if the source has not reached a server yet.</returns>
    public InstanceReport? ToReport(string? otherRejection, string[] heldBack, bool isConfirmed)
    {
        Dictionary<string, long> zxids = new(StringComparer.Ordinal);
        foreach (ZnodePath subtree in subtrees)
            zxids[NameOf(subtree)] = isConfirmed ? _zxids.GetValueOrDefault(NameOf(subtree)) : 0;
        string? rejection = (_rejection ?? otherRejection) is { } text ? InstanceReport.Clean(text) : null;
        var report = new InstanceReport(Application: "", Environment.MachineName, Environment.ProcessId, layout, zxids, rejection, _readFailed);

        // The list promises that all other options are current, so it must be complete.
        bool namesAll = _rejection is null && heldBack.Length <= InstanceReport.MaxListed;
        return _hasResult ? report with { HeldBack = namesAll ? heldBack : [], Causes = [_cause] } : null;
    }

    private string NameOf(ZnodePath subtree) => RolloutPaths.Relative(subtree, root).Value;
}
