using System.Diagnostics;
using System.Runtime.ExceptionServices;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>
/// Makes log entries durable. While the log thread fsyncs one batch, the next accumulates, which gives group commit without a timer. When
/// the event loop is idle, its thread can instead run the fsync itself ("in place"), which saves two thread switches. The log thread then
/// acts as a watchdog: if the disk hangs, it starts another thread to run the event loop.
/// </summary>
internal sealed class LogPipeline : IDisposable
{
    /// <summary>If the average fsync takes longer than this many <see cref="TimeSpan"/> ticks, the log thread runs all fsyncs.</summary>
    public const long SlowForInPlace = TimeSpan.TicksPerMillisecond * 2;

    /// <summary>Milliseconds between the log thread's checks for an event loop thread that is stuck in an fsync.</summary>
    public const int WatchdogInterval = 20;

    private const int MaxEntriesInPlace = 32;
    private const int MaxBytesInPlace = 64 << 10;

    private readonly object _gate = new();
    private readonly ILogStore _storage;
    private readonly Action<LoopInput> _post;
    private readonly SyncObserver _observer;
    private readonly Action _replaceLoopThread;
    private readonly Thread _thread;
    private LogBatch _filling = new();
    private LogBatch _writing = new();
    private List<LogCommand> _waitingCommands = [];
    private List<LogCommand> _commands = [];
    private long _typicalSync;
    private long _syncsInPlace;
    private bool _isBusy;
    private bool _isStopping;
    private bool _hasFailed;
    private bool _isWatching;
    private volatile InPlace _inPlace;

    /// <param name="post">Receives <see cref="LoopInputKind.LogPersisted"/> and faults.</param>
    /// <param name="replaceLoopThread">Starts another thread for the loop, and returns at once.</param>
    public LogPipeline(ILogStore storage, Action<LoopInput> post, SyncObserver observer, Action replaceLoopThread)
    {
        (_storage, _post, _observer, _replaceLoopThread) = (storage, post, observer, replaceLoopThread);
        _thread = new Thread(Run) { IsBackground = true, Name = "Coordination log" };
        _thread.Start();
    }

    // The states of an fsync on the event loop thread. In state Taken, that thread has accepted a batch but still uses the event loop's
    // state, so no other thread may take over the event loop yet.
    private enum InPlace { None, Taken, Syncing, Replaced }

    /// <summary>The number of submitted bytes that are waiting to be written.</summary>
    public int WaitingBytes
    {
        get
        {
            lock (_gate)
                return _filling.Bytes.Length;
        }
    }

    private bool HasWaiting => _filling.Entries.Count > 0 || _waitingCommands.Count > 0;

    /// <summary>Queues copies of the entries and the commands between them. The loop is notified once they are durable.</summary>
    public void Submit(LogBatch batch, List<LogCommand>? commands = null)
    {
        lock (_gate)
        {
            for (int i = 0; i < commands?.Count; i++)
                _waitingCommands.Add(commands[i] with { AfterEntries = commands[i].AfterEntries + _filling.Entries.Count });
            Copy(batch, _filling);
            if (!_isBusy)
                Monitor.Pulse(_gate);
        }
    }

    /// <summary>Runs an action on the log thread, after everything submitted so far is durable.</summary>
    public void Submit(Action command)
    {
        lock (_gate)
        {
            _waitingCommands.Add(new LogCommand(_filling.Entries.Count, command));
            if (!_isBusy)
                Monitor.Pulse(_gate);
        }
    }

    /// <summary>Ends the current log file, which triggers a snapshot.</summary>
    public void EndFile() => Submit(Roll);

    /// <summary>
    /// Accepts a small batch for an fsync on the calling thread, if the log is idle and recent fsyncs were fast. On success, the caller
    /// must call <see cref="SyncInPlace"/>.
    /// </summary>
    public bool TryTakeInPlace(LogBatch batch)
    {
        // Leave a large batch to the log thread: clients have many requests in flight, so the loop has other work during the fsync.
        if (batch.Entries.Count > MaxEntriesInPlace || batch.Bytes.Length > MaxBytesInPlace)
            return false;

        lock (_gate)
        {
            if (_isBusy || _hasFailed || HasWaiting || _typicalSync > SlowForInPlace)
                return false;

            Copy(batch, _writing);
            (_isBusy, _inPlace) = (true, InPlace.Taken);
            _syncsInPlace++;

            // Wake the log thread so that it watches for a hung fsync. While writes are frequent, it is already checking regularly.
            if (!_isWatching)
                Monitor.Pulse(_gate);
            _isWatching = true;
            return true;
        }
    }

    /// <summary>Writes and fsyncs the batch from <see cref="TryTakeInPlace"/> on the calling thread.</summary>
    /// <returns>
    /// False if the fsync took so long that another thread took over the event loop. The result is then posted to the event loop, and the
    /// caller must not touch the event loop's state.
    /// </returns>
    public bool SyncInPlace()
    {
        _inPlace = InPlace.Syncing;
        Zxid last = _writing.Entries[^1].Zxid;
        Exception? failure = null;
        try
        {
            Write(_writing);
        }
        catch (Exception e)
        {
            failure = e;
        }

        if (!TryEndInPlace(InPlace.Syncing, failure))
        {
            // Post the result before letting the log thread write again, so that results reach the event loop in order.
            _post(failure is null ? new LoopInput(LoopInputKind.LogPersisted, null, last.Value) : new LoopInput(LoopInputKind.Fault, failure));
            TryEndInPlace(InPlace.Replaced, failure);
            return false;
        }

        if (failure is not null)
            ExceptionDispatchInfo.Throw(failure);
        return true;
    }

    /// <summary>Writes what was submitted and ends the log thread.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.Pulse(_gate);
        }

        _thread.Join();
        _filling.Bytes.Dispose();
        _writing.Bytes.Dispose();
    }

    private static void Copy(LogBatch from, LogBatch to)
    {
        int shift = to.Bytes.Length;
        from.Bytes.WrittenSpan.CopyTo(to.Bytes.GetSpan(from.Bytes.Length));
        to.Bytes.Advance(from.Bytes.Length);
        foreach (LogEntrySpan entry in from.Entries)
            to.Entries.Add(entry with { Offset = entry.Offset + shift });
    }

    private bool TryEndInPlace(InPlace expected, Exception? failure)
    {
        lock (_gate)
        {
            if (_inPlace != expected)
                return false;

            (_isBusy, _inPlace) = (false, InPlace.None);
            _hasFailed |= failure is not null;
            _writing.Clear();
            if (HasWaiting || _isStopping)
                Monitor.Pulse(_gate);
            return true;
        }
    }

    private void Run()
    {
        try
        {
            while (TakeBatch())
            {
                int written = 0;
                foreach (LogCommand command in _commands)
                {
                    WriteRange(written, command.AfterEntries);
                    written = command.AfterEntries;
                    command.Do();
                }

                WriteRange(written, _writing.Entries.Count);
                _commands.Clear();
                _writing.Clear();
            }
        }
        catch (Exception e)
        {
            lock (_gate)
                _hasFailed = true;
            _post(new LoopInput(LoopInputKind.Fault, e));
        }
    }

    private bool TakeBatch()
    {
        lock (_gate)
        {
            _isBusy = _inPlace != InPlace.None;
            while (!_hasFailed && (_inPlace != InPlace.None || (!HasWaiting && !_isStopping)))
                WaitAsWatchdog();

            // Nothing is ever written after a failure.
            if (_hasFailed || !HasWaiting)
                return false;

            _isBusy = true;
            (_filling, _writing) = (_writing, _filling);
            (_waitingCommands, _commands) = (_commands, _waitingCommands);
            return true;
        }
    }

    /// <summary>Waits to be signaled. Replaces the event loop thread if it stays in one fsync for a whole interval.</summary>
    private void WaitAsWatchdog()
    {
        long known = _syncsInPlace;
        if (Monitor.Wait(_gate, _isWatching ? WatchdogInterval : Timeout.Infinite) || _syncsInPlace != known)
            return;

        _isWatching = _inPlace is InPlace.Taken or InPlace.Syncing;
        if (_inPlace != InPlace.Syncing)
            return;

        try
        {
            _replaceLoopThread();
            _inPlace = InPlace.Replaced;
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            // No thread could be started. The next check tries again.
        }
    }

    private void WriteRange(int from, int to)
    {
        if (from == to)
            return;

        bool isWhole = to - from == _writing.Entries.Count;
        LogBatch batch = isWhole ? _writing : new LogBatch();
        for (int i = from; i < to && !isWhole; i++)
            batch.Add(_writing.Entries[i].Zxid, _writing[i]);
        Write(batch);
        _post(new LoopInput(LoopInputKind.LogPersisted, null, batch.Entries[^1].Zxid.Value));
        if (!isWhole)
            batch.Bytes.Dispose();
    }

    private void Write(LogBatch batch)
    {
        long start = Stopwatch.GetTimestamp();
        _observer.OnSyncStarted(start);
        try
        {
            _storage.AppendAndFlush(batch);
        }
        finally
        {
            _observer.OnSyncEnded();
        }

        TimeSpan duration = Stopwatch.GetElapsedTime(start);
        _observer.Synced(duration, batch.Entries.Count, batch.Bytes.Length, WaitingBytes);
        _typicalSync += (duration.Ticks - _typicalSync) / 8;
        if (_storage.IsSnapshotDue)
            Roll();
    }

    private void Roll()
    {
        _storage.Roll();
        _post(new LoopInput(LoopInputKind.SnapshotDue));
    }
}
