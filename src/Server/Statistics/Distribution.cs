using System.Numerics;

namespace Coordination.Server.Statistics;

/// <summary>
/// A histogram for percentiles. Values below 64 are exact, and larger ones are accurate to about 3%. Adding a value allocates nothing, so
/// the request path can use it.
/// </summary>
internal sealed class Distribution
{
    /// <summary>The minimum length of the window of <see cref="RecentPercentile"/>, in milliseconds.</summary>
    public const long Window = 60_000;

    private const int Exact = 64;
    private const int ExactBits = 6;
    private const int StepBits = 5;
    private const int Steps = 1 << StepBits;
    private const int MaxBits = 40;

    private readonly long[] _counts = new long[Exact + ((MaxBits - ExactBits) * Steps)];
    private Summary _summary;

    // Copies of the counts at the start of each time window. RecentPercentile makes them, so they add no cost per request.
    private Mark? _windowStart;
    private Mark? _nextWindowStart;

    public Summary Summary => _summary;

    /// <summary>Adds a value. A negative value, which a clock difference can cause, counts as 0.</summary>
    public void Add(long value)
    {
        value = Math.Max(0, value);
        _summary.Add(value);
        _counts[IndexOf(value)]++;
    }

    /// <summary>Returns the percentile for a fraction from 0 to 1, or 0 if there are no values.</summary>
    public long Percentile(double share) => PercentileSince(null, share) ?? 0;

    /// <summary>
    /// Returns a percentile of the values from the last one to two minutes, or null if there were none. The time window advances only when
    /// this method is called, so call it regularly.
    /// </summary>
    /// <param name="share">The percentile as a fraction from 0 to 1.</param>
    /// <param name="now">The monotonic time in milliseconds.</param>
    public long? RecentPercentile(double share, long now)
    {
        if (_summary.Count > 0 && (_nextWindowStart is null || now - _nextWindowStart.At >= Window))
            (_windowStart, _nextWindowStart) = (_nextWindowStart, new Mark(now, _summary.Count, [.. _counts]));
        return PercentileSince(_windowStart, share);
    }

    /// <summary>The number of values at or above a threshold, to the accuracy of the histogram.</summary>
    public long CountFrom(long threshold) => threshold > _summary.Max ? 0 : _counts.Skip(IndexOf(threshold)).Sum();

    public void Reset()
    {
        (_summary, _windowStart, _nextWindowStart) = (default, null, null);
        Array.Clear(_counts);
    }

    private long? PercentileSince(Mark? start, double share)
    {
        long missing = (long)Math.Ceiling(share * (_summary.Count - (start?.Count ?? 0)));
        for (int i = 0; missing > 0; i++)
        {
            missing -= _counts[i] - (start?.Counts[i] ?? 0);
            if (missing <= 0)
                return Math.Min(UpperBoundOf(i), _summary.Max);
        }

        return null;
    }

    private static int IndexOf(long value)
    {
        if (value < Exact)
            return (int)value;

        int bits = Math.Min(BitOperations.Log2((ulong)value), MaxBits - 1);
        long step = Math.Min(value, (1L << MaxBits) - 1) >> (bits - StepBits);
        return Exact + ((bits - ExactBits) * Steps) + (int)(step - Steps);
    }

    private static long UpperBoundOf(int index)
    {
        if (index < Exact)
            return index;

        int bits = ExactBits + ((index - Exact) / Steps);
        long step = Steps + ((index - Exact) % Steps);
        return ((step + 1) << (bits - StepBits)) - 1;
    }

    private sealed record Mark(long At, long Count, long[] Counts);
}
