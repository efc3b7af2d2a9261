using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Coordination.Client;

/// <summary>
/// Reads <c>CLOCK_BOOTTIME</c> on 64-bit Linux, where <see cref="Stopwatch"/> stops while the machine is suspended. Other systems use a
/// <see cref="SteadyClock"/>.
/// </summary>
internal sealed partial class SuspendAwareClock : IClientClock
{
    private const int ClockBootTime = 7;

    // Use clock_gettime only in a 64-bit process, because on 32-bit Linux the layout of timespec depends on the C library.
    private readonly bool _bootTime = OperatingSystem.IsLinux() && Environment.Is64BitProcess && TryReadBootTime(out _);
    private readonly SteadyClock _steady = new(
        static () => Stopwatch.GetElapsedTime(0), static () => new TimeSpan(DateTime.UtcNow.Ticks));

    public static SuspendAwareClock Instance { get; } = new();

    /// <inheritdoc/>
    public TimeSpan Now => _bootTime && TryReadBootTime(out TimeSpan now) ? now : _steady.Now;

    private static bool TryReadBootTime(out TimeSpan now)
    {
        Timespec time = default;
        bool read = ClockGetTime(ClockBootTime, ref time) == 0;
        now = read ? new TimeSpan((time.Seconds * TimeSpan.TicksPerSecond) + (time.Nanoseconds / TimeSpan.NanosecondsPerTick)) : default;
        return read;
    }

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int ClockGetTime(int clock, ref Timespec time);

    [StructLayout(LayoutKind.Sequential)]
    private struct Timespec
    {
        public long Seconds;
        public long Nanoseconds;
    }
}
