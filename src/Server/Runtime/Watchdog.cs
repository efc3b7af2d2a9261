using Coordination.Server.Diagnostics;
using Coordination.Server.Threading;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Runtime;

/// <summary>What a <see cref="Watchdog"/> needs from the event loop. Any thread may use it.</summary>
internal interface IWatchedLoop
{
    /// <inheritdoc cref="Mailbox.Iteration"/>
    int? Iteration { get; }

    /// <summary>The kind of input that the loop most recently began to handle.</summary>
    LoopInputKind LastInput { get; }

    /// <inheritdoc cref="LoopLifetime.Failure"/>
    Exception? Failure { get; }

    /// <summary>Gives the loop an input. The calling thread may have to run the iteration.</summary>
    void Wake();
}

/// <summary>Lets a <see cref="Watchdog"/> end the process. Only a program that consists of the server has one.</summary>
/// <param name="Requested">Completes when the process is asked to stop.</param>
/// <param name="Exit">Receives the server's failure, or null if it has not failed.</param>
internal sealed record ProcessEnd(Task Requested, Action FlushLog, Action<Exception?> Exit);

/// <summary>
/// Reports an event loop or a shutdown that hangs, and then ends the process. It counts its own checks instead of reading a clock, so a
/// pause of the whole process counts as one second at most.
/// </summary>
/// <param name="describeDiskWait">Returns null unless a thread is waiting for a disk.</param>
/// <param name="end">Null for an embedded server, whose hang is only logged.</param>
internal sealed class Watchdog(ILogger logger, Func<string?> describeDiskWait, ProcessEnd? end) : IDisposable
{
    /// <summary>Leaves time to write the log within the 30 s after which Kubernetes kills a container.</summary>
    public const int StopSeconds = 25;

    private const int WarningSeconds = 10;
    private const int HangSeconds = 60;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly ThreadPause _disposed = new();
    private volatile IWatchedLoop? _loop;
    private Task _waking = Task.CompletedTask;
    private int? _iteration;
    private int _stalledSeconds;
    private int _hungSeconds;
    private int _stoppingSeconds;

    public void Start() => new Thread(Run) { IsBackground = true, Name = "Coordination watchdog" }.Start();

    /// <summary>Begins to watch a running loop. Recovery comes before this, and may take any time.</summary>
    public void Watch(IWatchedLoop loop) => _loop = loop;

    /// <inheritdoc/>
    public void Dispose() => _disposed.End();

    /// <summary>Accounts for one second of running time.</summary>
    public void Check()
    {
        Exception? failure = _loop?.Failure;
        bool isStopping = failure is not null || end is { Requested.IsCompleted: true };
        if (isStopping && ++_stoppingSeconds >= StopSeconds)
            Exit(failure, () => WatchdogLog.LogStopAbandoned(logger, StopSeconds, Describe()));
        else if (_loop is { } loop)
            CheckProgress(loop, failure);
    }

    /// <summary>A failure, such as a lack of memory or an application's logger that throws, must end neither the checks nor the host.</summary>
    private static void Try(Action action)
    {
        try
        {
            action();
        }
        catch (Exception)
        {
            // There is no other way left to report it.
        }
    }

    /// <summary>Logs on another thread, because the logger may be what hangs.</summary>
    private static void Log(Action write) => Try(() =>
    {
        Thread thread = new(() => Try(write)) { IsBackground = true, Name = "Coordination watchdog log" };
        thread.Start();
        thread.Join(Interval);
    });

    private void Run()
    {
        Action check = Check;
        while (!_disposed.Wait(Interval))
            Try(check);
    }

    private void CheckProgress(IWatchedLoop loop, Exception? failure)
    {
        (int? before, _iteration) = (_iteration, loop.Iteration);
        if (_iteration is null || _iteration != before)
        {
            int stalled = _stalledSeconds;
            (_stalledSeconds, _hungSeconds) = (0, 0);
            if (stalled >= WarningSeconds)
                Log(() => WatchdogLog.LogResumed(logger, stalled));

            // A thread that hangs between two iterations looks idle until it has an input.
            if (_iteration is null && _waking.IsCompleted)
                _waking = Task.Run(() => Try(loop.Wake));
            return;
        }

        if (++_stalledSeconds % HangSeconds == WarningSeconds)
            Log(() => WatchdogLog.LogStalled(logger, _stalledSeconds, Describe()));

        // The loop may be waiting for the thread that waits for the disk. A restart would not help, and members can share their storage.
        if (describeDiskWait() is null && ++_hungSeconds >= HangSeconds)
            Exit(failure, () => WatchdogLog.LogHung(logger, HangSeconds, Describe()));
    }

    private string Describe() => describeDiskWait() ?? _loop switch
    {
        null => "the server is still starting",
        { } loop when _stalledSeconds > 0 => $"the event loop is stuck in or after an input of kind {loop.LastInput}",
        _ => "a listener or a background thread has not ended",
    };

    private void Exit(Exception? failure, Action explain)
    {
        if (end is null)
            return;

        Log(explain);
        Log(end.FlushLog);
        end.Exit(failure);
    }
}
