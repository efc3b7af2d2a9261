using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Records the zxids that a configuration source has processed, and whether it applied or rejected them.</summary>
internal sealed class SourceProgress(ZnodePath root, ZnodePath[] subtrees, ConfigurationLayout layout)
{
    private readonly long[] _zxids = new long[subtrees.Length];
    private bool _hasResult;
    private string? _rejection;
    private bool _readFailed;

    public long Zxid => _zxids.Max();

    /// <summary>Records the zxids of newly read changes, which count as applied unless <see cref="Reject"/> is called next.</summary>
    public void Advance(SubtreeChanges changes)
    {
        if (changes.IsComplete)
            Array.Clear(_zxids);
        foreach (Znode znode in changes.Znodes.Values.OfType<Znode>())
        {
            int i = Array.FindLastIndex(subtrees, znode.Path.IsAtOrBelow);
            _zxids[i] = Math.Max(_zxids[i], InstanceReport.ZxidOf(znode));
        }

        for (int i = 0; i < subtrees.Length; i++)
        {
            if (changes.Znodes.TryGetValue(subtrees[i], out Znode? top) && top is null)
                _zxids[i] = 0;
        }

        (_hasResult, _rejection, _readFailed) = (true, null, false);
    }

    /// <param name="reason">The reason, which must not contain a configuration value, or null to clear the rejection.</param>
    /// <param name="readFailed">Whether the rejected state could not be read, so that its zxid is unknown.</param>
    public void Reject(string? reason, bool readFailed = false) => (_hasResult, _rejection, _readFailed) = (true, reason, readFailed);

    /// <returns>The status report, or null if the source has not reached a server yet.</returns>
    public InstanceReport? ToReport(string? otherRejection)
    {
        // Two profiles can name the same subtree. Only the last of them has a recorded zxid, so let it overwrite the others.
        Dictionary<string, long> zxids = new(StringComparer.Ordinal);
        for (int i = 0; i < subtrees.Length; i++)
            zxids[RolloutPaths.Relative(subtrees[i], root).Value] = _zxids[i];
        string? rejection = (_rejection ?? otherRejection) is { } text ? InstanceReport.Clean(text) : null;
        return _hasResult ? new(Application: "", Environment.MachineName, Environment.ProcessId, layout, zxids, rejection, _readFailed) : null;
    }
}
