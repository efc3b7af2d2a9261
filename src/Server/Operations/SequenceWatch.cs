using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>
/// Warns once per parent znode before its counter for sequential children runs out. The warning comes early, because moving an application
/// to a new parent takes planning.
/// </summary>
internal sealed class SequenceWatch(List<Notice> notices)
{
    /// <summary>A parent is first reported when only this many sequence numbers are left.</summary>
    public const int NearExhaustion = 10_000_000;

    /// <summary>The maximum size of the set that suppresses repeated warnings. A full set is cleared, so warnings may repeat.</summary>
    private const int MaxRemembered = 1000;

    private readonly HashSet<(string Path, long Czxid, NoticeKind Kind)> _reported = [];

    /// <summary>Whether a parent has a sequence number left. Adds a notice if few or none remain.</summary>
    public bool HasNumber(in ZnodeView parent)
    {
        int next = parent.Stat.Cversion;
        if (next is >= 0 and < int.MaxValue - NearExhaustion)
            return true;

        // After int.MaxValue, numbers would repeat or be negative. Failing the create is safer than giving two lock waiters one number.
        bool exhausted = next is int.MaxValue or < 0;
        Report(parent.Path, parent.Stat.Czxid, exhausted ? NoticeKind.SequenceExhausted : NoticeKind.SequenceNearlyExhausted, int.MaxValue - next);
        return !exhausted;
    }

    private void Report(string parent, long czxid, NoticeKind kind, int left)
    {
        if (_reported.Count >= MaxRemembered)
            _reported.Clear();
        if (!_reported.Add((parent, czxid, kind)))
            return;

        string path = parent.Length == 0 ? "/" : parent;
        notices.Add(new Notice(kind, kind == NoticeKind.SequenceExhausted
            ? Invariant($"the sequence counter of {path} is exhausted, so sequential creates fail (error {(int)ErrorCode.NodeExists}). To reset ")
              + "it, delete the znode and its children, then create it again"
            : Invariant($"only {left} more children can be created under {path} before sequential creates fail. To reset the counter, delete the ")
              + "znode and its children, then create it again"));
    }
}
