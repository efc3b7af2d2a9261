using System.Runtime.InteropServices;

namespace Coordination.Proof.Worker;

/// <summary>
/// The kernel's <c>CLOCK_BOOTTIME</c>, which all processes share and which is unaffected by wall-clock changes and process pauses. It is
/// read directly, because the product's own use of this clock is under test.
/// </summary>
internal static partial class BootClock
{
    private const int ClockBootTime = 7;

    /// <summary>Time since the machine started.</summary>
    public static TimeSpan Now
    {
        get
        {
            Timespec time = default;
            return ClockGetTime(ClockBootTime, ref time) == 0
                ? new TimeSpan((time.Seconds * TimeSpan.TicksPerSecond) + (time.Nanoseconds / TimeSpan.NanosecondsPerTick))
                : throw new PlatformNotSupportedException("CLOCK_BOOTTIME cannot be read.");
        }
    }

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int ClockGetTime(int clock, ref Timespec time);

    [StructLayout(LayoutKind.Sequential)]
    private struct Timespec
    {
        public nint Seconds;
        public nint Nanoseconds;
    }
}
