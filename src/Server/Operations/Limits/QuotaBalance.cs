namespace Coordination.Server.Operations;

/// <summary>The hard limits of a quota that a write exceeds.</summary>
[Flags]
internal enum QuotaExcess
{
    None = 0,
    Count = 1,
    Bytes = 2,
}

/// <summary>
/// What a multi adds to each quota and frees from it. An operation that exceeds a limit is allowed if the whole multi does not raise the
/// usage that the limit counts.
/// </summary>
internal sealed class QuotaBalance
{
    private readonly Dictionary<Quota, (long Count, long Bytes)> _net = [];
    private readonly List<(int Index, Quota Quota, QuotaExcess Excess)> _excesses = [];

    /// <summary>The index of the operation being validated, or null outside a multi.</summary>
    public int? Operation { get; set; }

    public void Add(Quota quota, int count, int bytes, QuotaExcess excess)
    {
        (long netCount, long netBytes) = _net.GetValueOrDefault(quota);
        _net[quota] = (netCount + count, netBytes + bytes);
        if (excess != QuotaExcess.None)
            _excesses.Add((Operation!.Value, quota, excess));
    }

    /// <summary>Ends the multi, and returns the index of the operation that a quota rejects, or -1.</summary>
    /// <param name="hasFailed">
    /// Whether an operation has another error. The multi then frees nothing, so its first excess is reported, as in Apache. Partitioners
    /// rely on that to detect an exceeded quota.
    /// </param>
    public int End(bool hasFailed)
    {
        int rejected = -1;
        foreach ((int index, Quota quota, QuotaExcess excess) in _excesses)
        {
            (long count, long bytes) = _net[quota];
            if (hasFailed || (excess.HasFlag(QuotaExcess.Count) && count > 0) || (excess.HasFlag(QuotaExcess.Bytes) && bytes > 0))
            {
                quota.Rejected++;
                rejected = index;
                break;
            }
        }

        Operation = null;
        _net.Clear();
        _excesses.Clear();
        return rejected;
    }
}
