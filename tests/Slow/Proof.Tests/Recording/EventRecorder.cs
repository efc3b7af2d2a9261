using System.Net;
using System.Net.Sockets;
using Coordination.Proof.Worker;
using Coordination.Proof.Worker.Recording;

namespace Coordination.Proof.Tests.Recording;

/// <summary>
/// Records the events that worker processes report, and records a closed connection as the worker's exit. The recorder runs in the test
/// process, which is never killed or paused.
/// </summary>
internal sealed class EventRecorder : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();
    private readonly List<WorkerEvent> _events = [];
    private readonly Task _accepting;

    public EventRecorder()
    {
        _listener.Start();
        _accepting = Task.Run(AcceptAsync);
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>All events so far, in order of arrival.</summary>
    public IReadOnlyList<WorkerEvent> Events
    {
        get
        {
            lock (_gate)
                return [.. _events];
        }
    }

    /// <summary>The enter event of the current lock holder, or null if no holder is in the critical section.</summary>
    public WorkerEvent? Inside
    {
        get
        {
            lock (_gate)
            {
                WorkerEvent? last = _events.FindLast(report => report.Kind is WorkerEventKind.Enter or WorkerEventKind.Leave or WorkerEventKind.Gone);
                return last?.Kind == WorkerEventKind.Enter ? last : null;
            }
        }
    }

    public bool HasLeft(string section)
    {
        lock (_gate)
            return _events.Exists(report => report.Kind == WorkerEventKind.Leave && string.Equals(report.Section, section, StringComparison.Ordinal));
    }

    /// <summary>
    /// Whether the guarded resource has accepted an operation with a higher fencing token than the given critical section's.
    /// </summary>
    public bool WasOvertaken(WorkerEvent section)
    {
        lock (_gate)
            return _events.Exists(report => report.Kind == WorkerEventKind.Accepted && report.FencingToken > section.FencingToken);
    }

    /// <summary>Whether a process exited while it was in a critical section.</summary>
    public bool DiedInside(int process)
    {
        lock (_gate)
            return _events.FindLast(report => report.Process == process && report.Kind is WorkerEventKind.Enter or WorkerEventKind.Leave)?.Kind == WorkerEventKind.Enter;
    }

    public int Count(WorkerEventKind kind)
    {
        lock (_gate)
            return _events.Count(report => report.Kind == kind);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        _listener.Dispose();
        await _accepting;
        _stopping.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                TcpClient reporter = await _listener.AcceptTcpClientAsync(_stopping.Token);

                // Uses a dedicated thread, because noticing a closed connection late would make a dead process appear alive.
                new Thread(() => Listen(reporter)) { IsBackground = true }.Start();
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            // The recorder was disposed.
        }
    }

    private void Listen(TcpClient reporter)
    {
        int process = 0;
        try
        {
            using (reporter)
            {
                reporter.NoDelay = true;
                using var reader = new StreamReader(reporter.GetStream());
                using var writer = new StreamWriter(reporter.GetStream()) { AutoFlush = true };
                while (reader.ReadLine() is { } line)
                {
                    var report = WorkerEvent.FromLine(line);
                    process = report.Process;
                    Add(report);
                    if (report.Kind == WorkerEventKind.Enter)
                        writer.WriteLine("noted");
                }
            }
        }
        catch (Exception exception) when (exception is IOException or System.Text.Json.JsonException)
        {
            // The worker was killed, possibly in the middle of a line.
        }

        Add(new WorkerEvent { Kind = WorkerEventKind.Gone, At = BootClock.Now, Process = process });
    }

    private void Add(WorkerEvent report)
    {
        lock (_gate)
            _events.Add(report);
    }
}
