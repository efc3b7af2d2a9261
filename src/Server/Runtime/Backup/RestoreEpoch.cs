using Coordination.Protocol;

namespace Coordination.Server.Runtime.Backup;

/// <summary>
/// Fencing tokens are zxids, so a restore needs an epoch above every one that clients have seen. A backup does not know the later ones,
/// but the clock does: an epoch counts seconds, and is used only once its second has begun. The next second is therefore always unused.
/// </summary>
internal static class RestoreEpoch
{
    /// <summary>2025-01-01 in Unix seconds. Counted from here, a 31-bit epoch lasts until 2093.</summary>
    private const long Origin = 1_735_689_600;

    /// <summary>Chooses the epoch of a restore.</summary>
    /// <param name="known">The highest epoch that is known to have been used.</param>
    /// <param name="wallMilliseconds">The current Unix time.</param>
    /// <exception cref="BackupException">No epoch is left.</exception>
    public static int Choose(int known, long wallMilliseconds)
    {
        long epoch = Math.Max(Math.Max(known, (wallMilliseconds / 1000) - Origin) + 1, RestoredHistory.FirstEpoch);
        return epoch < int.MaxValue
            ? (int)epoch
            : throw new BackupException(BackupFailure.Unavailable, $"The new epoch {epoch} does not fit in a zxid. Nothing was restored.");
    }

    /// <summary>Whether an epoch is so far ahead of the clock that a later restore would not exceed it by itself.</summary>
    public static bool IsAheadOfClock(int epoch, long wallMilliseconds) => MillisecondsUntil(epoch, wallMilliseconds) > 1000;

    /// <summary>
    /// How long to wait before an epoch is used: at most a second. An epoch that is further ahead comes from an operator's minimum or from
    /// another clock, and waiting for it would stop the ensemble.
    /// </summary>
    public static TimeSpan WaitBefore(int epoch, long wallMilliseconds) =>
        MillisecondsUntil(epoch, wallMilliseconds) is > 0 and <= 1000 and var wait ? TimeSpan.FromMilliseconds(wait + 1) : TimeSpan.Zero;

    private static long MillisecondsUntil(int epoch, long wallMilliseconds) => ((Origin + epoch) * 1000) - wallMilliseconds;
}
