using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>
/// Checks a write against the quota of its path or nearest ancestor. Exceeding an enforced hard limit rejects the write. Any exceeded limit
/// is reported, at most once a minute per quota. As in Apache, only committed usage counts, so pipelined writes can exceed a limit.
/// Unlike in Apache, a write that frees space is allowed above a limit, and <see cref="IdleParents"/> give way to a new znode.
/// A <see cref="DefaultLimit"/> also depends on the size of the tree, which includes the writes in flight.
/// </summary>
internal sealed class QuotaGuard(DataTree tree, QuotaTable quotas, PendingChanges pending)
{
    private const long ReportInterval = 60_000;

    // The smallest data size that each application has had since its default limit began to apply.
    private readonly Dictionary<Quota, long> _bytesAtLimit = [];

    public QuotaAllowance Allowance { get; } = new();

    public IdleParents IdleParents { get; } = new(tree, quotas, pending);

    /// <summary>In a multi, every operation is accepted here, and the balance decides at its end.</summary>
    public QuotaBalance Balance { get; } = new();

    /// <summary>Whether a znode of <c>length</c> bytes may be created.</summary>
    /// <param name="temporary">The znode's kind and ACL if it may use the <see cref="Allowance"/>; otherwise null.</param>
    public bool AllowsCreate(string path, int length, (bool IsContainer, Acl[] Acl)? temporary, ICaller caller)
    {
        if (!Fits(path, length, 1, temporary, caller))
            return Balance.Operation is not null;

        Allowance.Accepted(path);
        return true;
    }

    /// <summary>Whether a znode may be set to <c>length</c> bytes.</summary>
    public bool AllowsSet(string path, in ZnodeView znode, int length, ICaller caller)
    {
        int growth = length - znode.DataLength;
        if (Balance.Operation is null)
            return growth <= 0 || Fits(path, growth, 0, temporary: null, caller);

        if (growth > 0 || !Allowance.Counts(path))
            Fits(path, growth, 0, temporary: null, caller);
        return true;
    }

    public void Deleted(string path, int length)
    {
        Allowance.Deleted(path);
        if (Balance.Operation is not null && !Allowance.Counts(path) && quotas.Find(path) is { } quota)
            Balance.Add(quota, -1, -length, QuotaExcess.None);
    }

    /// <summary>Checks a write, and records the result in the multi's balance or in the quota's count of rejections.</summary>
    private bool Fits(string path, int bytes, int count, (bool IsContainer, Acl[] Acl)? temporary, ICaller caller)
    {
        if (quotas.Find(path) is not { } quota)
            return true;

        QuotaExcess excess = ExcessOf(quota, path, bytes, count, temporary, caller);
        if (!pending.Rules.EnforceQuota)
            return true;
        if (Balance.Operation is not null)
            Balance.Add(quota, count, bytes, excess);
        else if (excess != QuotaExcess.None)
            quota.Rejected++;
        return excess == QuotaExcess.None;
    }

    private QuotaExcess ExcessOf(Quota quota, string path, int bytes, int count, (bool IsContainer, Acl[] Acl)? temporary, ICaller caller)
    {
        if (tree.Find(quota.LimitsPath) is not { } limitsAt || tree.Find(quota.UsagePath) is not { } usageAt)
            return QuotaExcess.None;

        QuotaText limits = QuotaText.Read(limitsAt.Data.Span, keepsOthers: false);
        QuotaText usage = QuotaText.Read(usageAt.Data.Span);
        if (!limits.IsDefault)
        {
            long znodes = usage.Count + count;
            long most = limits.CountHardLimit is > -1 and long hard ? hard : limits.Count;
            bool rejects = limits.CountHardLimit > -1 && pending.Rules.EnforceQuota;
            if (count > 0 && most > -1 && znodes > most && (rejects || !WasJustReported(quota)))
                znodes -= quota.IdleZnodes ??= IdleParents.Reclaim(quota, most);
            bool countFits = count == 0 || IsWithin(quota, "count", "CountLimit", znodes, limits.Count, limits.CountHardLimit);
            bool bytesFit = bytes == 0 || IsWithin(quota, "bytes", "ByteLimit", usage.Bytes + bytes, limits.Bytes, limits.ByteHardLimit);
            return (countFits ? QuotaExcess.None : QuotaExcess.Count) | (bytesFit ? QuotaExcess.None : QuotaExcess.Bytes);
        }

        // Either limit stops all growth. Otherwise an application with too many znodes could fill the rest of the tree with their data.
        bool grows = count > 0 || bytes > 0;
        bool isAbove = usage.Count + count > limits.CountHardLimit || usage.Bytes + bytes > limits.ByteHardLimit;
        if (!grows)
            return QuotaExcess.None;
        if (!isAbove || !DefaultApplies(quota, usage, caller))
        {
            _bytesAtLimit.Remove(quota);
            return QuotaExcess.None;
        }

        if (count == 0 && pending.Rules.EnforceQuota && ValueMayGrow(quota, usage.Bytes, bytes))
            return QuotaExcess.None;
        if (temporary is var (isContainer, acl) && pending.Rules.EnforceQuota && TryAllowance(quota, path, bytes, isContainer, acl))
            return QuotaExcess.None;

        if (ShouldReport(quota))
        {
            Report(Invariant($"{quota.Path} is above its default limit with {usage.Count} znodes and {usage.Bytes} bytes, and the tree is at least ")
                + "two-thirds full. Delete znodes, give the members more memory, or set a quota. See docs/cli/znodes.md#the-default-limit");
        }

        return QuotaExcess.Count | QuotaExcess.Bytes;
    }

    private bool DefaultApplies(Quota quota, in QuotaText usage, ICaller caller)
    {
        DefaultLimit limit = new(pending.Growth.ExpectedBytes, pending.Growth.Limit.Bytes);
        if (limit.UntilLargestStops > 0)
            return false;
        if (limit.UntilAllStop <= 0)
            return true;

        // An application that had reached its limit must still be restorable after its neighbors have grown.
        if (AdministrativeWrites.IsSuperuser(caller))
            return false;

        ApplicationTable applications = quotas.Applications;
        return limit.FreeBytes(applications.BytesOf(quota.Path) ?? DefaultLimit.Estimate(usage), applications.LargestBytes()) == 0;
    }

    /// <summary>
    /// Lets existing values grow a little. A job can still take its lock and start, and it would run again if it could not record its end.
    /// </summary>
    private bool ValueMayGrow(Quota quota, long usedBytes, int growth)
    {
        long start = _bytesAtLimit[quota] = Math.Min(usedBytes, _bytesAtLimit.GetValueOrDefault(quota, usedBytes));
        return growth <= GrowthReserve.MaxZnodeBytes && usedBytes + growth - start <= pending.Growth.Limit.ReserveBytes / 2;
    }

    private bool TryAllowance(Quota quota, string path, int length, bool isContainer, Acl[] acl)
    {
        long bytes = DataTree.MemoryOf(path, length) + tree.Acls.GrowthBy(acl);
        bool fits = Allowance.TryTake(quota, path, bytes, pending.Growth.Limit.ReserveBytes);
        if (fits && isContainer)
            IdleParents.Track(path, isInAllowance: true);
        return fits;
    }

    /// <summary>Checks one limit, and returns false if it is a hard one and exceeded. A hard limit overrides the soft limit.</summary>
    private bool IsWithin(Quota quota, string what, string limitName, long wanted, long softLimit, long? hardLimit)
    {
        bool isHard = hardLimit > -1;
        long limit = isHard ? hardLimit!.Value : softLimit;
        if (limit <= -1 || wanted <= limit)
            return true;

        if (ShouldReport(quota))
            Report(Invariant($"{quota.Path} [current {what}={wanted}, {(isHard ? "hard" : "soft")}{limitName}={limit}]"));
        return !isHard;
    }

    private bool WasJustReported(Quota quota) => pending.Time - quota.ReportedAt is >= 0 and < ReportInterval;

    private bool ShouldReport(Quota quota)
    {
        if (WasJustReported(quota))
            return false;

        quota.ReportedAt = pending.Time;
        return true;
    }

    private void Report(string text) => pending.Notices.Add(new Notice(NoticeKind.QuotaExceeded, text));
}
