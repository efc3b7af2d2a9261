using System.Diagnostics;

namespace Coordination.Testing;

/// <summary>
/// Measures the machine's scheduling delays with an almost idle thread, so that a test does not blame them on the server.
/// </summary>
public sealed class StallGauge : IDisposable
{
    private readonly Thread _thread;
    private volatile bool _isStopping;
    private long _longest;

    public StallGauge()
    {
        _thread = new Thread(Run) { IsBackground = true };
        _thread.Start();
    }

    /// <summary>The longest scheduling delay so far.</summary>
    public TimeSpan Longest => TimeSpan.FromTicks(Interlocked.Read(ref _longest));

    /// <inheritdoc/>
    public void Dispose()
    {
        _isStopping = true;
        _thread.Join();
    }

    private void Run()
    {
        while (!_isStopping)
        {
            long started = Stopwatch.GetTimestamp();
            Thread.Sleep(1);
            long late = (Stopwatch.GetElapsedTime(started) - TimeSpan.FromMilliseconds(1)).Ticks;
            if (late > Interlocked.Read(ref _longest))
                Interlocked.Exchange(ref _longest, late);
        }
    }
}
