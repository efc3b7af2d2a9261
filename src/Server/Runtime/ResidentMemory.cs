using System.Globalization;

namespace Coordination.Server.Runtime;

/// <summary>
/// Returns the heap's garbage to the system when the process nears the size of its container. The collector lets garbage fill the whole heap
/// limit, even when TLS needs more than the rest of the container. Only the standalone program uses this.
/// </summary>
internal static class ResidentMemory
{
    private const string PageCounts = "/proc/self/statm";

    /// <summary>A container has 4/3 of the heap limit. The heap and the runtime alone stay below this multiple of it.</summary>
    private const double Threshold = 1.2;

    /// <summary>Limits the share of time that collections take, in case they free nothing.</summary>
    private const int RestPerPause = 4;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    public static async Task WatchAsync(TimeProvider time, CancellationToken cancellationToken)
    {
        if (!OperatingSystem.IsLinux())
            return;

        long heapLimit = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        long allocated = 0;
        while (!cancellationToken.IsCancellationRequested)
        {
            long start = time.GetTimestamp();
            bool hasGarbage = GC.GetTotalAllocatedBytes() - allocated > heapLimit / 64;
            if (hasGarbage && PrivateBytes() > Threshold * heapLimit)
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            if (hasGarbage)
                allocated = GC.GetTotalAllocatedBytes();

            TimeSpan rest = Interval + (RestPerPause * time.GetElapsedTime(start));
            await Task.Delay(rest, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>The resident bytes without the pages of files, which the system can reclaim. Zero if they are unknown.</summary>
    private static long PrivateBytes()
    {
        try
        {
            string[] pages = File.ReadAllText(PageCounts).Split(' ');
            return (long.Parse(pages[1], CultureInfo.InvariantCulture) - long.Parse(pages[2], CultureInfo.InvariantCulture)) * Environment.SystemPageSize;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}
