using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Coordination.Bench.Load;
using Coordination.Bench.Native;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Bars;

/// <summary>
/// <c>snapshot</c>: compares write latency with and without a snapshot in progress, in one run. A snapshot counts as in progress while its
/// temporary file exists.
/// </summary>
internal static class SnapshotCommand
{
    private const int NotMet = 1;
    private const int FillSessions = 10;
    private const string SnapCount = "ZOOKEEPER_SNAPCOUNT";

    /// <summary>The maximum factor by which a snapshot may increase the p99 write latency.</summary>
    private const double Bar = 3;

    public static Command Create()
    {
        var znodes = new Option<int>("--znodes")
        {
            Description = "Number of 100-byte znodes in the tree.",
            DefaultValueFactory = _ => 1_000_000,
        };
        var snapCount = new Option<int>("--snap-count")
        {
            Description = "Maximum transactions between snapshots.",
            DefaultValueFactory = _ => 200_000,
        };
        var sessions = new Option<int>("--sessions") { Description = "Number of sessions.", DefaultValueFactory = _ => 10 };
        var pipeline = new Option<int>("--pipeline") { Description = "Requests in flight per session.", DefaultValueFactory = _ => 1 };
        var snapshots = new Option<int>("--snapshots") { Description = "Number of snapshots to measure.", DefaultValueFactory = _ => 3 };
        var runs = new Option<int>("--runs")
        {
            Description = "Number of runs, each on a new server. The median is reported.",
            DefaultValueFactory = _ => 1,
        };
        var command = new Command("snapshot", "Compare write latency with and without a snapshot in progress.")
        {
            znodes, snapCount, sessions, pipeline, snapshots, runs,
        };
        command.SetAction(arguments =>
        {
            BarRow row = Row(
                arguments.GetValue(znodes),
                arguments.GetValue(snapCount),
                arguments.GetValue(sessions),
                arguments.GetValue(pipeline),
                arguments.GetValue(snapshots),
                arguments.GetValue(runs));
            Console.WriteLine(BarTable.Line(row));
            return row.IsMet ? 0 : NotMet;
        });
        return command;
    }

    /// <summary>The row for the <c>bars</c> command: one snapshot per run, with enough concurrent writes to trigger it soon.</summary>
    public static IReadOnlyList<BarRow> Rows(int runs) =>
        [Row(znodes: 1_000_000, snapCount: 200_000, sessions: 10, pipeline: 10, snapshots: 1, runs)];

    private static BarRow Row(int znodes, int snapCount, int sessions, int pipeline, int snapshots, int runs)
    {
        string? before = Environment.GetEnvironmentVariable(SnapCount);
        Environment.SetEnvironmentVariable(SnapCount, $"{snapCount}");
        try
        {
            Trials ratios = new(), slow = new(), usual = new();
            for (int run = 0; run < runs; run++)
            {
                using ServerProcess server = KnownServers.Ours(KnownServers.OurName, []);
                Fill(server, znodes);
                (double during, double without) = Measure(server, sessions, pipeline, snapshots);
                if (double.IsNaN(during))
                    continue;
                ratios.Add(during / without);
                slow.Add(during);
                usual.Add(without);
            }

            return new BarRow
            {
                Work = string.Create(CultureInfo.InvariantCulture, $"set {sessions}x{pipeline} during a snapshot of {znodes:#,0} znodes"),
                Figure = "p99 slowdown factor",
                Ours = ratios.Median,
                Kind = BarKind.AtMost,
                Bar = Bar,
                Note = double.IsNaN(ratios.Median)
                    ? "no snapshot was taken"
                    : string.Create(CultureInfo.InvariantCulture, $"p99 {slow.Median:#,0} µs during, {usual.Median:#,0} µs otherwise"),
            };
        }
        finally
        {
            Environment.SetEnvironmentVariable(SnapCount, before);
        }
    }

    private static void Fill(ServerProcess server, int znodes)
    {
        server.Driver.Prepare(FillSessions, 100);
        LoadSession[] sessions = Open(server, FillSessions, 100);
        _ = LoadDriver.Run(sessions, new Cell(Workload.Create, FillSessions, 100, 100), TimeSpan.FromMinutes(5), znodes / FillSessions);
        foreach (LoadSession session in sessions)
            session.Dispose();
    }

    /// <returns>The p99 latencies, or NaN if no snapshot was taken.</returns>
    private static (double During, double Without) Measure(ServerProcess server, int count, int pipeline, int wanted)
    {
        server.Driver.Prepare(count, 100);
        LoadSession[] sessions = Open(server, count, pipeline);
        using SnapshotSight sight = new(server.DataFiles);
        sight.AwaitQuiet();
        LatencyHistogram during = new();
        LatencyHistogram without = new();
        using var epoll = new Epoll();
        for (int i = 0; i < count; i++)
        {
            epoll.Watch(sessions[i].Descriptor, i);
            sessions[i].Request(Workload.Set, pipeline);
        }

        Span<long> ready = stackalloc long[256];
        long start = Stopwatch.GetTimestamp();
        int inFlight = count * pipeline;
        while (inFlight > 0)
        {
            int answers = epoll.Wait(ready, 20_000);
            bool stop = sight.Finished >= wanted || Stopwatch.GetElapsedTime(start) > TimeSpan.FromMinutes(4);
            for (int i = 0; i < answers; i++)
            {
                LoadSession session = sessions[ready[i]];
                int answered = session.Receive(sight.IsWriting ? during : without);
                inFlight -= answered;
                if (stop || answered == 0)
                    continue;
                session.Request(Workload.Set, answered);
                inFlight += answered;
            }
        }

        foreach (LoadSession session in sessions)
            session.Dispose();
        Show("without a snapshot", without);
        Show($"during {sight.Finished} snapshots of {sight.Bytes >> 20} MiB, {sight.Spent.TotalSeconds / Math.Max(1, sight.Finished):0.0} s each", during);
        return during.Count == 0 || without.Count == 0 ? (double.NaN, double.NaN) : (during.Percentile(0.99), without.Percentile(0.99));
    }

    private static LoadSession[] Open(ServerProcess server, int count, int pipeline)
    {
        var sessions = new LoadSession[count];
        for (int i = 0; i < count; i++)
            sessions[i] = LoadSession.Open(server.EndPoint, new RequestFrames(i, 100, "/bench/c"), pipeline);
        return sessions;
    }

    private static void Show(string name, LatencyHistogram latency) => Console.Error.WriteLine(string.Create(
        CultureInfo.InvariantCulture,
        $"{name}: {latency.Count:#,0} writes, p50 {latency.Percentile(0.5):#,0} µs, p99 {latency.Percentile(0.99):#,0} µs, p99.9 {latency.Percentile(0.999):#,0} µs"));
}

/// <summary>Polls for the temporary file of a snapshot every 2 ms.</summary>
internal sealed class SnapshotSight : IDisposable
{
    private readonly string _directory;
    private readonly Thread _thread;
    private volatile bool _isWriting;
    private volatile bool _isOver;
    private volatile int _finished;
    private long _spent;

    public SnapshotSight(string directory)
    {
        _directory = directory;
        _thread = new Thread(Look) { IsBackground = true };
        _thread.Start();
    }

    public bool IsWriting => _isWriting;

    /// <summary>The number of snapshots that have finished.</summary>
    public int Finished => _finished;

    /// <summary>The total time spent writing those snapshots.</summary>
    public TimeSpan Spent => TimeSpan.FromTicks(Volatile.Read(ref _spent));

    /// <summary>The size of the largest snapshot file.</summary>
    public long Bytes => Directory.EnumerateFiles(_directory, "snapshot.*").Select(static path => new FileInfo(path).Length).DefaultIfEmpty().Max();

    /// <summary>Waits until no snapshot is in progress, then resets the counters.</summary>
    public void AwaitQuiet()
    {
        Thread.Sleep(500);
        while (_isWriting)
            Thread.Sleep(50);
        _finished = 0;
        Volatile.Write(ref _spent, 0);
    }

    public void Dispose()
    {
        _isOver = true;
        _thread.Join();
    }

    private void Look()
    {
        long began = 0;
        while (!_isOver)
        {
            bool isWriting = Directory.EnumerateFiles(_directory, "tmp-snapshot.*").Any();
            if (isWriting && !_isWriting)
                began = Stopwatch.GetTimestamp();
            _isWriting = isWriting;
            if (!isWriting && began != 0)
            {
                Volatile.Write(ref _spent, _spent + Stopwatch.GetElapsedTime(began).Ticks);
                began = 0;
                _finished++;
            }

            Thread.Sleep(2);
        }
    }
}
