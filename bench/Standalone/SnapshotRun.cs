using System.Diagnostics;
using System.Globalization;
using Coordination.Bench.Load;
using Coordination.Bench.Native;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Standalone;

/// <summary>
/// Compares write latency with and without a snapshot in progress. A snapshot counts as in progress while its temporary file exists.
/// </summary>
internal static class SnapshotRun
{
    private const int Znodes = 1_000_000;
    private const int Sessions = 10;
    private const int Pipeline = 10;

    /// <summary>Measures one snapshot per run, each on a new server.</summary>
    public static IReadOnlyList<ResultRow> Measure(int runs)
    {
        Trials during = new(), without = new();
        for (int run = 0; run < runs; run++)
        {
            using ServerProcess server = KnownServers.Coordination(KnownServers.CoordinationName, ["zookeeper.snapCount=200000"]);
            Fill(server);
            Measure(server, during, without);
        }

        return
        [
            new ResultRow
            {
                WorkloadName = string.Create(CultureInfo.InvariantCulture, $"set {Sessions}x{Pipeline} during a snapshot of {Znodes:#,0} znodes"),
                MetricName = "p99 slowdown factor",
                IsRatio = true,
                Coordination = during.Median / without.Median,
                Kind = TargetKind.AtMost,
                Threshold = 3,
                Note = string.Create(CultureInfo.InvariantCulture, $"p99 {during.Median:#,0} µs during, {without.Median:#,0} µs otherwise"),
            },
        ];
    }

    private static void Fill(ServerProcess server)
    {
        server.Driver.Prepare(Sessions, 100);
        LoadSession[] sessions = Open(server, pipeline: 100);
        _ = LoadDriver.Run(sessions, new Cell(Workload.Create, Sessions, 100, 100), TimeSpan.FromMinutes(5), Znodes / Sessions);
        foreach (LoadSession session in sessions)
            session.Dispose();
    }

    private static void Measure(ServerProcess server, Trials p99During, Trials p99Without)
    {
        server.Driver.Prepare(Sessions, 100);
        LoadSession[] sessions = Open(server, Pipeline);
        using SnapshotMonitor monitor = new(server.DataFiles);
        monitor.AwaitQuiet();
        LatencyHistogram during = new();
        LatencyHistogram without = new();
        using var epoll = new Epoll();
        for (int i = 0; i < Sessions; i++)
        {
            epoll.Watch(sessions[i].Descriptor, i);
            sessions[i].Request(Workload.Set, Pipeline);
        }

        Span<long> ready = stackalloc long[256];
        long start = Stopwatch.GetTimestamp();
        int inFlight = Sessions * Pipeline;
        while (inFlight > 0)
        {
            int responses = epoll.Wait(ready, 20_000);
            bool stop = monitor.Finished > 0 || Stopwatch.GetElapsedTime(start) > TimeSpan.FromMinutes(4);
            for (int i = 0; i < responses; i++)
            {
                LoadSession session = sessions[ready[i]];
                int answered = session.Receive(monitor.IsWriting ? during : without);
                inFlight -= answered;
                if (stop || answered == 0)
                    continue;
                session.Request(Workload.Set, answered);
                inFlight += answered;
            }
        }

        foreach (LoadSession session in sessions)
            session.Dispose();
        if (during.Count == 0 || without.Count == 0)
            return;
        p99During.Add(during.Percentile(0.99));
        p99Without.Add(without.Percentile(0.99));
    }

    private static LoadSession[] Open(ServerProcess server, int pipeline)
    {
        var sessions = new LoadSession[Sessions];
        for (int i = 0; i < Sessions; i++)
            sessions[i] = LoadSession.Open(server.EndPoint, new RequestFrames(i, 100, "/bench/c"), pipeline);
        return sessions;
    }
}

/// <summary>Polls for the temporary file of a snapshot every 2 ms.</summary>
internal sealed class SnapshotMonitor : IDisposable
{
    private readonly string _directory;
    private readonly Thread _thread;
    private volatile bool _isWriting;
    private volatile bool _isStopped;
    private volatile int _finished;

    public SnapshotMonitor(string directory)
    {
        _directory = directory;
        _thread = new Thread(Sample) { IsBackground = true };
        _thread.Start();
    }

    public bool IsWriting => _isWriting;

    public int Finished => _finished;

    /// <summary>Waits until no snapshot is in progress, then resets <see cref="Finished"/>.</summary>
    public void AwaitQuiet()
    {
        Thread.Sleep(500);
        while (_isWriting)
            Thread.Sleep(50);
        _finished = 0;
    }

    public void Dispose()
    {
        _isStopped = true;
        _thread.Join();
    }

    private void Sample()
    {
        while (!_isStopped)
        {
            bool isWriting = Directory.EnumerateFiles(_directory, "tmp-snapshot.*").Any();
            if (_isWriting && !isWriting)
                _finished++;
            _isWriting = isWriting;
            Thread.Sleep(2);
        }
    }
}
