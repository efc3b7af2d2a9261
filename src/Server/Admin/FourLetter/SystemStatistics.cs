using Coordination.Server.Storage;

namespace Coordination.Server.Admin;

/// <summary>Disk and process statistics for admin commands. Collecting them can be slow, so it is done outside the event loop.</summary>
/// <param name="DataBytes">The size of the snapshot directory.</param>
/// <param name="LogBytes">The size of the log directory.</param>
/// <param name="OpenDescriptors">Open file descriptors, or -1 if the system does not report them.</param>
/// <param name="MaxDescriptors">The limit on file descriptors, or -1.</param>
/// <param name="Error">Why the collection failed. If it is set, the numbers are meaningless.</param>
internal sealed record SystemStatistics(long DataBytes, long LogBytes, long OpenDescriptors, long MaxDescriptors, string? Error = null)
{
    /// <summary>The space on the snapshot or log file system, whichever has less free. Null if the system does not report it.</summary>
    public DiskSpace? Space { get; init; }

    public static SystemStatistics Gather(CommandContext context)
    {
        try
        {
            (long data, long log) = context.MeasureDirectories();
            return new SystemStatistics(data, log, DescriptorCount.Open(), DescriptorCount.Max()) { Space = FindSpace(context) };
        }
        catch (Exception e) when (FourLetterCommands.IsSystemError(e))
        {
            return new SystemStatistics(0, 0, 0, 0, e.Message);
        }
    }

    private static DiskSpace? FindSpace(CommandContext context)
    {
        try
        {
            (DiskSpace data, DiskSpace log) =
                (PhysicalDisk.Instance.Space(context.SnapshotDirectory), PhysicalDisk.Instance.Space(context.LogDirectory));
            return data.Free <= log.Free ? data : log;
        }
        catch (Exception e) when (FourLetterCommands.IsSystemError(e))
        {
            return null;
        }
    }
}
