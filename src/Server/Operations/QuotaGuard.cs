using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>
/// Checks a write against the quota of its path or nearest ancestor. Exceeding an enforced hard limit rejects the write. Any exceeded limit
/// is reported, at most once a minute per quota. As in Apache, only committed usage counts, so pipelined writes can exceed a limit.
/// </summary>
internal sealed class QuotaGuard(DataTree tree, QuotaTable quotas, bool enforce, List<Notice> notices)
{
    private const long ReportInterval = 60_000;

    /// <summary>Whether a znode of <c>length</c> bytes may be created. <c>now</c> is the transaction time in milliseconds.</summary>
    public bool AllowsCreate(string path, int length, long now) => quotas.IsEmpty || Allows(path, length, 1, now);

    /// <summary>Whether a znode may be set to <c>length</c> bytes. <c>now</c> is the transaction time in milliseconds.</summary>
    public bool AllowsSet(string path, in ZnodeView znode, int length, long now) =>
        quotas.IsEmpty || Allows(path, length - znode.DataLength, 0, now);

    private bool Allows(string path, int bytes, int count, long now)
    {
        if (quotas.Find(path) is not { } quota
            || tree.Find(quota.LimitsPath) is not { } limitsAt
            || tree.Find(quota.UsagePath) is not { } usageAt)
        {
            return true;
        }

        QuotaText limits = QuotaText.Read(limitsAt.Data.Span, keepsOthers: false);
        QuotaText usage = QuotaText.Read(usageAt.Data.Span);
        return (count == 0 || IsWithin(quota, "count", "CountLimit", usage.Count + count, limits.Count, limits.CountHardLimit, now))
            && (bytes == 0 || IsWithin(quota, "bytes", "ByteLimit", usage.Bytes + bytes, limits.Bytes, limits.ByteHardLimit, now));
    }

    /// <summary>Checks one limit, and returns false if the write must be rejected. A hard limit overrides the soft limit.</summary>
    private bool IsWithin(Quota quota, string what, string limitName, long wanted, long softLimit, long? hardLimit, long now)
    {
        bool isHard = hardLimit > -1;
        long limit = isHard ? hardLimit!.Value : softLimit;
        if (limit <= -1 || wanted <= limit)
            return true;

        Report(quota, now, Invariant($"{quota.Path} [current {what}={wanted}, {(isHard ? "hard" : "soft")}{limitName}={limit}]"));
        if (!isHard || !enforce)
            return true;

        quota.Rejected++;
        return false;
    }

    private void Report(Quota quota, long now, string text)
    {
        if (quota.ReportedAt is { } before && now >= before && now - before < ReportInterval)
            return;

        quota.ReportedAt = now;
        notices.Add(new Notice(NoticeKind.QuotaExceeded, text));
    }
}
