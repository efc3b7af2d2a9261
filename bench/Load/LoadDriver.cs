using System.Diagnostics;
using System.Net;
using Coordination.Bench.Native;

namespace Coordination.Bench.Load;

/// <summary>
/// Generates the load of one <see cref="Cell"/> on raw sockets with epoll. It must use only one thread, so that the server has the other
/// core of a two-core machine.
/// </summary>
internal sealed class LoadDriver(LoadTarget target)
{
    public LoadDriver(IPEndPoint server, int serverProcess)
        : this(new LoadTarget(server, serverProcess))
    {
    }

    /// <summary>Creates the znodes that the get, set and mixed workloads use.</summary>
    public void Prepare(int sessions, int valueSize)
    {
        using ControlConnection control = ControlConnection.Open(target.Of(0));
        control.Put("/bench", []);
        control.Put("/bench/c", []);
        for (int i = 0; i < sessions; i++)
            control.Put(RequestFrames.KeyOf(i, target.KeyParent), new byte[valueSize]);
        target.Settle();
    }

    public Sample Drive(Cell cell, TimeSpan duration)
    {
        LoadSession[] sessions = Open(cell);
        try
        {
            Run(sessions, cell with { Workload = Workload.Get }, TimeSpan.FromMilliseconds(50), long.MaxValue);

            // Start each session at a different offset, so that the sessions of a mixed workload do not all write at the same time.
            for (int i = 0; i < sessions.Length; i++)
                sessions[i].Serial = cell.Workload == Workload.Mixed ? i : 0;

            var meter = new SampleMeter(target);
            LatencyHistogram latency = new();
            if (cell.Sessions == 1)
                OneAfterTheOther(sessions, cell, duration, latency);
            else
                Run(sessions, cell, duration, long.MaxValue, latency);
            Sample sample = meter.Finish(latency);

            long errors = sessions.Sum(session => session.Errors);
            if (errors > 0)
                throw new IOException($"{errors} of {latency.Count} requests failed in {cell}.");
            if (cell.Workload == Workload.Create)
                RemoveCreated(sessions, cell);
            return sample;
        }
        finally
        {
            foreach (LoadSession session in sessions)
                session.Dispose();
        }
    }

    /// <summary>Sends a fixed number of requests, and reads the resident set before it deletes the created znodes.</summary>
    public Sample DriveCount(Cell cell, int requests)
    {
        LoadSession[] sessions = Open(cell);
        try
        {
            var meter = new SampleMeter(target);
            Sample sample = meter.Finish(Run(sessions, cell, TimeSpan.FromMinutes(5), requests / sessions.Length));
            if (cell.Workload == Workload.Create)
                RemoveCreated(sessions, cell);
            return sample;
        }
        finally
        {
            foreach (LoadSession session in sessions)
                session.Dispose();
        }
    }

    /// <summary>
    /// Runs one session at a time, each on a different server, because latency depends on whether the server is the leader.
    /// </summary>
    private static void OneAfterTheOther(LoadSession[] sessions, Cell cell, TimeSpan duration, LatencyHistogram latency)
    {
        foreach (LoadSession session in sessions)
            Run([session], cell, duration / sessions.Length, long.MaxValue, latency);
    }

    private LoadSession[] Open(Cell cell)
    {
        var sessions = new LoadSession[cell.Sessions == 1 ? target.Servers : cell.Sessions];
        Prepare(sessions.Length, cell.ValueSize);
        for (int i = 0; i < sessions.Length; i++)
        {
            var frames = new RequestFrames(i, cell.ValueSize, "/bench/c", target.KeyParent);
            sessions[i] = LoadSession.Open(target.Tls?.EndPoint ?? target.Of(i), frames, cell.Pipeline, target.Tls?.Options, target.Credentials);
        }

        return sessions;
    }

    private static void RemoveCreated(LoadSession[] sessions, Cell cell)
    {
        foreach (LoadSession session in sessions)
        {
            long created = session.Serial;
            session.Serial = 0;
            Run([session], cell with { Workload = Workload.Delete }, TimeSpan.FromMinutes(2), created);
        }
    }

    /// <summary>Sends requests until the duration or the per-session limit is reached, then waits for the outstanding replies.</summary>
    public static LatencyHistogram Run(LoadSession[] sessions, Cell cell, TimeSpan duration, long limitPerSession)
    {
        var latency = new LatencyHistogram();
        Run(sessions, cell, duration, limitPerSession, latency);
        return latency;
    }

    /// <summary>Like the other overload, but adds the latencies to an existing histogram.</summary>
    public static void Run(LoadSession[] sessions, Cell cell, TimeSpan duration, long limitPerSession, LatencyHistogram latency)
    {
        long deadline = Stopwatch.GetTimestamp() + (long)(duration.TotalSeconds * Stopwatch.Frequency);
        using var epoll = new Epoll();
        for (int i = 0; i < sessions.Length; i++)
        {
            epoll.Watch(sessions[i].Descriptor, i);
            sessions[i].Request(cell.Workload, (int)Math.Min(cell.Pipeline, limitPerSession));
        }

        Span<long> ready = stackalloc long[256];
        int inFlight = sessions.Sum(session => session.InFlight);
        while (inFlight > 0)
        {
            int count = epoll.Wait(ready, 20_000);
            if (count == 0)
                throw new TimeoutException($"No reply for 20 s in {cell}; {inFlight} requests are in flight.");
            bool stop = Stopwatch.GetTimestamp() >= deadline;
            for (int i = 0; i < count; i++)
            {
                LoadSession session = sessions[ready[i]];
                int answered = session.Receive(latency);
                inFlight -= answered;
                int next = stop ? 0 : (int)Math.Min(answered, limitPerSession - session.Serial);
                if (next > 0)
                {
                    session.Request(cell.Workload, next);
                    inFlight += next;
                }
            }
        }
    }
}
