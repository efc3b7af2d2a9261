using Coordination.Protocol;

namespace Coordination.Server.Runtime.Backup;

/// <summary>
/// Chooses the epoch for a restore. Fencing tokens are zxids, so the epoch must exceed every epoch that clients have seen, including those
/// after the backup, which are unknown. It is therefore derived from the clock: epoch N stands for the Nth second since 2025, and is never
/// used before that second begins. So the epoch of the next second is always unused.
/// </summary>
internal static class RestoreEpoch
{
    /// <summary>2025-01-01 in Unix seconds. Counted from here, a 31-bit epoch lasts until 2093.</summary>
    private const long Origin = 1_735_689_600;

    /// <summary>Returns an epoch above both the clock's current second and <paramref name="known"/>, the highest epoch seen.</summary>
    /// <exception cref="BackupException">The epoch does not fit in a zxid.</exception>
    public static int Choose(int known, long wallMilliseconds)
    {
        long epoch = Math.Max(Math.Max(known, (wallMilliseconds / 1000) - Origin) + 1, RestoredHistory.FirstEpoch);
        return epoch < int.MaxValue
            ? (int)epoch
            : throw new BackupException(BackupFailure.Unavailable, Invariant($"The new epoch {epoch} does not fit in a zxid. Nothing was restored."));
    }

    /// <summary>Whether an epoch is more than a second ahead of the clock, so that a later restore might derive a lower one.</summary>
    public static bool IsAheadOfClock(int epoch, long wallMilliseconds) => MillisecondsUntil(epoch, wallMilliseconds) > 1000;

    /// <summary>
    /// How long to wait until the clock reaches an epoch. There is no wait for an epoch more than a second ahead: it comes from an
    /// operator's minimum or from another machine's clock, and waiting would stall the ensemble.
    /// </summary>
    public static TimeSpan WaitBefore(int epoch, long wallMilliseconds) =>
        MillisecondsUntil(epoch, wallMilliseconds) is > 0 and <= 1000 and var wait ? TimeSpan.FromMilliseconds(wait + 1) : TimeSpan.Zero;

    private static long MillisecondsUntil(int epoch, long wallMilliseconds) => ((Origin + epoch) * 1000) - wallMilliseconds;
}
