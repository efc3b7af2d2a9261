using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Server.Storage;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>Writes one snapshot. The event loop serializes slices of the tree, and a dedicated thread writes them to the file.</summary>
internal sealed class SnapshotWriter : IDisposable
{
    private const string OutOfMemory =
        "The memory for the old values of znodes that changed during the snapshot is full. If this repeats, give the server more memory.";

    private const int PausePerWork = 2;
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(100);

    private readonly object _gate = new();
    private readonly Queue<FrameBuffer> _free = new([new FrameBuffer(), new FrameBuffer()]);
    private readonly Queue<FrameBuffer> _full = new();
    private readonly Action<LoopInput> _post;
    private readonly ReplicaLoopDependencies _dependencies;
    private readonly DiskReserveMonitor _reserve;
    private readonly Thread _thread;
    private readonly ManualResetEventSlim _abandoned = new(initialState: false, spinCount: 0);
    private TreeSnapshot? _snapshot;
    private TimeSpan _spent;
    private int _sincePause;
    private bool _hasAll;
    private bool _mayPublish;
    private bool _isAbandoned;
    private volatile bool _isComplete;
    private volatile string? _failure;

    /// <summary>
    /// Starts the writer thread, which waits for <see cref="Begin"/>. Starting a thread can block, so do not call this on the event loop.
    /// </summary>
    public SnapshotWriter(Action<LoopInput> post, ReplicaLoopDependencies dependencies, DiskReserveMonitor reserve)
    {
        _post = post;
        _dependencies = dependencies;
        _reserve = reserve;
        _thread = new Thread(Run) { IsBackground = true, Name = "Coordination snapshot" };
        _thread.Start();
    }

    /// <summary>Whether the file is durable under its final name.</summary>
    public bool IsComplete => _isComplete;

    /// <summary>Why the incomplete file was deleted, if the disk or the memory was full.</summary>
    public string? Failure => _failure;

    public void Begin(TreeSnapshot snapshot)
    {
        lock (_gate)
            _snapshot = snapshot;
    }

    /// <summary>Serializes one slice if a buffer is free, and returns whether another can follow now. Runs on the event loop.</summary>
    public bool WriteSlice(int bytes)
    {
        if (_snapshot!.HasOverflowed)
        {
            StopThread();
            return false;
        }

        FrameBuffer? buffer;
        lock (_gate)
        {
            if (_hasAll || !_free.TryDequeue(out buffer))
                return false;
        }

        bool more = _snapshot.WriteSlice(buffer, bytes);
        lock (_gate)
        {
            _full.Enqueue(buffer);
            _hasAll = !more;
            Monitor.Pulse(_gate);
            return more && _free.Count > 0;
        }
    }

    /// <summary>Lets the thread complete the file once it has all slices. Runs on the event loop.</summary>
    public void AllowPublishing()
    {
        if (_mayPublish)
            return;

        lock (_gate)
        {
            _mayPublish = true;
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>Stops serializing the tree after a <see cref="Failure"/>. Runs on the event loop, and does not wait for the thread.</summary>
    public void EndSnapshot() => _snapshot!.Abandon();

    /// <summary>Abandons an incomplete snapshot and joins the thread. Call it on the event loop, or after the loop ends.</summary>
    public void Dispose()
    {
        StopThread();

        // PostingThreadRunner can run the event loop, and so this method, on the writer thread, which must not wait for itself.
        if (_thread != Thread.CurrentThread)
            _thread.Join();
        _snapshot?.Abandon();
    }

    private void StopThread()
    {
        lock (_gate)
        {
            _isAbandoned = true;
            Monitor.Pulse(_gate);
        }

        _abandoned.Set();
    }

    private void Run()
    {
        try
        {
            if (Next() is { } first)
                WriteFile(first);
            if (_snapshot is not { HasOverflowed: true } || _failure is not null)
                return;

            _dependencies.Log.SnapshotAbandoned(OutOfMemory);
            _failure = OutOfMemory;
            _post(new LoopInput(LoopInputKind.SnapshotNext));
        }
        catch (Exception e)
        {
            _post(new LoopInput(LoopInputKind.Fault, e));
        }
    }

    private void WriteFile(FrameBuffer? buffer)
    {
        bool isSealed = false;
        try
        {
            long start = Stopwatch.GetTimestamp();
            using SnapshotFileWriter file = _dependencies.Storage.BeginSnapshot(_snapshot!.Zxid);
            for (; buffer is not null; buffer = Next())
            {
                Write(file, buffer);
                Return(buffer);
            }

            if (_isAbandoned)
                return;

            file.Seal(_snapshot.Zxid, (long)_snapshot.Digest);
            isSealed = true;
            file.Publish();
            TimeSpan duration = Stopwatch.GetElapsedTime(start);
            _dependencies.Log.SnapshotWritten($"0x{_snapshot.Zxid.Value:x}", file.Length, duration);
            _dependencies.Metrics.SnapshotWritten(duration);

            // Keep logs for lagging members only if the disk has space for them.
            bool forLagging = _reserve.HasSpaceFor(_dependencies.Storage.MaxLaggingLogBytes);
            FilePurge.Run(_dependencies, _abandoned, forLagging, _reserve.IsShort);
            _isComplete = true;
        }
        catch (DiskException e) when (!isSealed && e is { IsDiskFull: true } and not DiskSyncException)
        {
            // The log is unaffected, so the server keeps accepting writes.
            _dependencies.Log.SnapshotAbandoned(e.Message);
            _failure = "The disk is full.";
        }

        _post(new LoopInput(LoopInputKind.SnapshotNext));
    }

    /// <summary>Appends a buffer. Sleeps after each flush, in proportion to the time spent, to keep the log's fsyncs fast.</summary>
    private void Write(SnapshotFileWriter file, FrameBuffer buffer)
    {
        long start = Stopwatch.GetTimestamp();
        file.Append(buffer.WrittenSpan);
        _spent += Stopwatch.GetElapsedTime(start);
        _sincePause += buffer.Length;
        if (_sincePause < SnapshotFileWriter.WriteOutLength)
            return;

        _reserve.Wrote(_sincePause);
        TimeSpan pause = _spent * PausePerWork;
        _sincePause = 0;
        _spent = TimeSpan.Zero;
        _abandoned.Wait(pause < ShortestPause ? ShortestPause : pause > LongestPause ? LongestPause : pause);
    }

    private FrameBuffer? Next()
    {
        lock (_gate)
        {
            while (_full.Count == 0 && !(_hasAll && _mayPublish) && !_isAbandoned)
                Monitor.Wait(_gate);
            return _isAbandoned ? null : _full.TryDequeue(out FrameBuffer? buffer) ? buffer : null;
        }
    }

    private void Return(FrameBuffer buffer)
    {
        buffer.Clear();
        lock (_gate)
        {
            _free.Enqueue(buffer);
            if (_hasAll)
                return;
        }

        _post(new LoopInput(LoopInputKind.SnapshotNext));
    }
}
