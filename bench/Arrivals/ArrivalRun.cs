using System.Diagnostics;
using Coordination.Bench.Load;

namespace Coordination.Bench.Arrivals;

/// <summary>
/// Starts requests at a fixed rate, whether or not the earlier ones have ended. A request's latency counts from when it was due,
/// without the time for which it holds its lock.
/// </summary>
internal sealed class ArrivalRun
{
    public const double LimitMilliseconds = 100;

    private static long _lastId;

    private readonly Lock _gate = new();
    private readonly LatencyHistogram _latencies = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly TimeSpan _hold;
    private int _started;
    private int _ended;
    private int _late;

    private ArrivalRun(int rate, TimeSpan hold) => (Rate, _hold) = (rate, hold);

    public int Rate { get; }

    /// <summary>The requests that threw an exception or never ended.</summary>
    public int Failed { get; private set; }

    public string? FirstError { get; private set; }

    public double P50 => _latencies.Percentile(0.5) / 1000;

    public double P99 => _latencies.Percentile(0.99) / 1000;

    /// <summary>The requests that ended per second, until the backlog was drained.</summary>
    public double Throughput { get; private set; }

    /// <summary>The kilobytes that this process allocated per request.</summary>
    public double Allocated { get; private set; }

    /// <summary>The CPU time of this process per request.</summary>
    public TimeSpan Cpu { get; private set; }

    /// <summary>Whether some requests were never started. The p99 is then known only to miss the limit.</summary>
    public bool HasStoppedEarly { get; private set; }

    public bool Holds => Failed == 0 && P99 < LimitMilliseconds;

    /// <param name="request">Makes one request, given a number that no other request has.</param>
    /// <param name="stopsEarly">Whether to start no more requests once the p99 cannot meet the limit.</param>
    public static ArrivalRun Measure(Func<long, Task> request, int rate, TimeSpan duration, TimeSpan hold, bool stopsEarly)
    {
        // An overloaded run leaves its backlog in the old generations, and a later run would pay for collecting it.
        GC.Collect();
        (long allocated, TimeSpan cpu) = (GC.GetTotalAllocatedBytes(precise: true), Environment.CpuUsage.TotalTime);
        var run = new ArrivalRun(rate, hold);
        int total = Math.Max(1, (int)(rate * duration.TotalSeconds));
        while (run._started < total && !(stopsEarly && Volatile.Read(ref run._late) > total / 100))
        {
            TimeSpan due = TimeSpan.FromSeconds((double)run._started / rate);
            if (due > run._clock.Elapsed)
            {
                Thread.Sleep(1);
                continue;
            }

            run._started++;
            _ = Task.Run(() => run.TimeAsync(request, due));
        }

        run.HasStoppedEarly = run._started < total;
        SpinWait.SpinUntil(() => Volatile.Read(ref run._ended) == run._started, (3 * duration) + hold + TimeSpan.FromSeconds(5));
        lock (run._gate)
        {
            run.Failed += run._started - run._ended;
            run.Throughput = run._ended / run._clock.Elapsed.TotalSeconds;
        }

        run.Allocated = (GC.GetTotalAllocatedBytes(precise: true) - allocated) / 1024.0 / run._started;
        run.Cpu = (Environment.CpuUsage.TotalTime - cpu) / run._started;
        return run;
    }

    private async Task TimeAsync(Func<long, Task> request, TimeSpan due)
    {
        string? error = null;
        try
        {
            await request(Interlocked.Increment(ref _lastId));
            due += _hold;
        }
        catch (Exception e)
        {
            error = e.Message;
        }

        TimeSpan latency = _clock.Elapsed - due;
        lock (_gate)
        {
            _latencies.Record(Math.Max(0, (long)latency.TotalNanoseconds));
            _late += latency.TotalMilliseconds >= LimitMilliseconds ? 1 : 0;
            Failed += error is null ? 0 : 1;
            FirstError ??= error;
            _ended++;
        }
    }
}
