using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Storage;
using Coordination.Server.Threading;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>
/// Saves one fsync each time a contended lock changes hands. A client often releases a lock and at once creates a znode to queue for it
/// again, just before the new holder releases the lock too. Logging that create is delayed briefly, so that it shares an fsync with the new
/// holder's release. If no write follows soon, the next creates are not delayed, and their number doubles each time this happens.
/// </summary>
internal sealed class CommitDelay(MonotonicClock clock)
{
    /// <summary>
    /// The maximum delay in milliseconds. The loop's timer has a resolution of 1 ms, so the actual delay can differ by that much.
    /// </summary>
    public const int MaxDelay = 2;

    private const int MaxSkips = 1024;

    /// <summary>A delay longer than this adds more latency to the create than the shared fsync saves.</summary>
    private static readonly TimeSpan MaxUsefulDelay = TimeSpan.FromMilliseconds(0.5);

    private byte[]? _delayed;
    private long _delayedAt;
    private int _nextSkips = 1;
    private int _skipsLeft;

    /// <summary>When the delayed entry must be written, in monotonic milliseconds, or <see cref="long.MaxValue"/>.</summary>
    public long DueAt { get; private set; } = long.MaxValue;

    /// <summary>Removes the create of a lock znode from the batch to delay it, or prepends the create that was delayed earlier.</summary>
    /// <param name="joinsQueue">Whether the last entry creates a waiter's znode for a lock that has just changed hands.</param>
    /// <param name="mustWrite">Whether every entry must be written now.</param>
    public void Apply(LogBatch batch, bool joinsQueue, bool mustWrite)
    {
        if (_delayed is not null)
        {
            if (batch.Entries.Count > 0 || mustWrite || clock.Milliseconds >= DueAt)
                EndDelay(batch, _delayed);
        }
        else if (joinsQueue && batch.Entries.Count == 1 && !mustWrite && !TrySkip())
        {
            (_delayed, _delayedAt, DueAt) = (ByteArrays.Copy(batch[0]), clock.Provider.GetTimestamp(), clock.Milliseconds + MaxDelay);
            batch.Clear();
        }
    }

    private bool TrySkip()
    {
        if (_skipsLeft == 0)
            return false;

        _skipsLeft--;
        return true;
    }

    private void EndDelay(LogBatch batch, byte[] delayed)
    {
        bool wasShort = clock.Provider.GetElapsedTime(_delayedAt) <= MaxUsefulDelay;
        (_skipsLeft, _nextSkips) = wasShort ? (0, 1) : (_nextSkips, Math.Min(_nextSkips * 2, MaxSkips));
        (_delayed, DueAt) = (null, long.MaxValue);
        batch.Prepend(LogRecord.ZxidOf(delayed), delayed);
    }
}
