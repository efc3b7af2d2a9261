using System.Globalization;

namespace Coordination.Bench.Native;

/// <summary>The resource usage of a process according to the operating system, which measures every runtime in the same way.</summary>
/// <param name="CpuSeconds">User and system time of all threads, including those that have exited.</param>
/// <param name="ResidentBytes">Resident set.</param>
internal readonly record struct ProcessUsage(double CpuSeconds, long ResidentBytes)
{
    private const int ScheduledTime = 2;

    public static ProcessUsage operator +(ProcessUsage left, ProcessUsage right) =>
        new(left.CpuSeconds + right.CpuSeconds, left.ResidentBytes + right.ResidentBytes);

    public static ProcessUsage Of(int processId)
    {
        string stat = File.ReadAllText($"/proc/{processId}/stat");
        // The command name is in parentheses and may contain spaces, so count the fields after it.
        string[] fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        long pages = long.Parse(fields[21], CultureInfo.InvariantCulture);
        return new ProcessUsage(CpuSecondsOf(processId), pages * Environment.SystemPageSize);
    }

    /// <summary>
    /// Reads the process's CPU clock, which has nanosecond resolution. The 10 ms ticks in /proc are too coarse for a short sample.
    /// </summary>
    public static unsafe double CpuSecondsOf(int processId)
    {
        long* time = stackalloc long[2];
        int clock = (~processId << 3) | ScheduledTime;
        if (Libc.ReadClock(clock, time) != 0)
            throw new IOException($"The CPU clock of process {processId} cannot be read.");
        return time[0] + (time[1] / 1e9);
    }

    /// <summary>The bytes that a process has read with file calls, including those that came from the page cache.</summary>
    public static long BytesReadBy(int processId) => long.Parse(
        File.ReadLines($"/proc/{processId}/io").First(static line => line.StartsWith("rchar:", StringComparison.Ordinal))[6..],
        CultureInfo.InvariantCulture);
}
