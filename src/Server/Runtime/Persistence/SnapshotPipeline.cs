using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Storage;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>
/// Takes snapshots without blocking requests. It serializes one small slice of the tree per event loop iteration, and a
/// <see cref="SnapshotWriter"/> writes the slices to disk on its own thread. Call this class only on the event loop.
/// </summary>
/// <param name="runInBackground">Runs work on the shared <see cref="StatisticsThread"/>, which ends before this object is disposed.</param>
/// <param name="endLog">Ends the current log file, which triggers a snapshot.</param>
internal sealed class SnapshotPipeline(
    Replica replica,
    Action<LoopInput> post,
    Action<Action> runInBackground,
    ReplicaLoopDependencies parts,
    DiskReserveMonitor reserve,
    Action endLog) : IDisposable
{
    /// <summary>The bytes to serialize per event loop iteration. This takes a fraction of a millisecond.</summary>
    private const int SliceBytes = 64 << 10;

    /// <summary>The size of a znode in a snapshot, without its path and data.</summary>
    private const int BytesBesideData = 76;

    private const string DataIsReplaced = "The server's data is being replaced.";

    private readonly FilePurge _purge = new(post, runInBackground, parts, reserve, endLog);
    private SnapshotWriter? _writer;
    private volatile SnapshotWriter? _prepared;
    private bool _isPreparing;
    private bool _areSnapshotsSuspended;
    private Zxid? _last;

    /// <summary>
    /// Whether the tree holds only committed transactions. A member's recovered history can still be truncated until the member has
    /// synchronized with a leader.
    /// </summary>
    private bool _isCommitted = replica.Ensemble is null;

    /// <summary>Whether a snapshot was postponed because the tree might contain uncommitted transactions.</summary>
    private bool _isPostponed;

    /// <summary>The result for a caller of <see cref="Request"/> whose snapshot has not begun yet.</summary>
    private TaskCompletionSource<Zxid>? _requested;

    /// <summary>The result for a caller of <see cref="Request"/> whose snapshot is being written.</summary>
    private TaskCompletionSource<Zxid>? _awaited;

    /// <summary>Writes a whole snapshot before the server starts. A new data directory needs one before its first transaction.</summary>
    public static void WriteInitialSnapshot(Replica replica, StorageEngine storage)
    {
        TreeSnapshot snapshot = replica.BeginSnapshot();
        using SnapshotFileWriter file = storage.BeginSnapshot(snapshot.Zxid);
        using FrameBuffer buffer = new();
        bool more;
        do
        {
            buffer.Clear();
            more = snapshot.WriteSlice(buffer, SliceBytes);
            file.Append(buffer.WrittenSpan);
        }
        while (more);
        file.Complete(snapshot.Zxid, (long)snapshot.Digest);
    }

    /// <summary>
    /// Prepares a snapshot, unless one is being written or sent. Checking the free space and starting the writer's thread can both block,
    /// so they run outside the event loop.
    /// </summary>
    public void Prepare()
    {
        _isPostponed = !_isCommitted;
        if (_isPostponed || !MayBegin)
            return;

        _isPreparing = true;
        long bytes = Size;
        runInBackground(() => PrepareInBackground(bytes));
    }

    /// <summary>Takes a snapshot as soon as no other is in progress. The task completes with its zxid once the file is durable.</summary>
    /// <exception cref="InvalidOperationException">
    /// The server is not serving. If the snapshot fails later, the task fails with this too.
    /// </exception>
    public Task<Zxid> Request()
    {
        if (!replica.IsServing || !_isCommitted)
            throw new InvalidOperationException("This server is not currently serving requests.");

        _requested ??= new TaskCompletionSource<Zxid>(TaskCreationOptions.RunContinuationsAsynchronously);
        ServeRequest();
        return _requested.Task;
    }

    /// <summary>Continues a snapshot that waits for the log or for a leader. A member calls this after each event loop iteration.</summary>
    public void CheckStatus()
    {
        PublishWhenLogged();

        // A requested snapshot may have had to wait while another was being sent to a learner, so try again.
        ServeRequest();
        if (_isCommitted || !replica.Status.IsEstablished)
            return;

        _isCommitted = true;
        if (_isPostponed)
            Prepare();
    }

    /// <summary>Begins the prepared snapshot, unless snapshots are now suspended or one is being sent to a learner.</summary>
    /// <param name="writer">Null if no thread could be started.</param>
    public void Begin(SnapshotWriter? writer)
    {
        _isPreparing = false;
        _prepared = null;
        if (writer is null || _areSnapshotsSuspended || !_isCommitted || replica.State.Tree.HasSnapshot)
        {
            writer?.Dispose();
            if (writer is null)
                Fail(ref _requested, "The server could not start a thread.");
            return;
        }

        (_awaited, _requested) = (_requested, null);
        _writer = writer;
        _last = replica.LastProcessed;
        writer.Begin(replica.BeginSnapshot());
        PublishWhenLogged();
        post(new LoopInput(LoopInputKind.SnapshotNext));
    }

    /// <summary>Skips a snapshot that does not fit on the disk. The server tries again when the next snapshot is triggered.</summary>
    public void Refused(long bytes)
    {
        _isPreparing = false;
        parts.Log.NoSpaceForSnapshot(bytes);
        Fail(ref _requested, Invariant($"The disk has no space for its {bytes} bytes."));
        FreeSpace();
    }

    /// <summary>Deletes the files that recovery does not need, and takes a snapshot if that would make large logs obsolete.</summary>
    public void FreeSpace() => _purge.Begin(MayBegin && _isCommitted && replica.LastProcessed != _last ? Size : null);

    /// <summary>Serializes the next slice after the writer has freed a buffer, or ends the snapshot if the writer has finished.</summary>
    public void Continue()
    {
        if (_writer is null)
            return;

        // A writer's thread uses no shared state after completion, so the loop does not wait for the thread to end.
        if (_writer.IsComplete)
        {
            _awaited?.SetResult(_last!.Value);
            (_writer, _awaited) = (null, null);
        }
        else if (_writer.Failure is { } reason)
        {
            AbandonSnapshot(_writer, reason);
        }
        else if (_writer.WriteSlice(SliceBytes))
        {
            post(new LoopInput(LoopInputKind.SnapshotNext));
        }

        ServeRequest();
    }

    /// <summary>Abandons the current snapshot and begins no other, because the history on disk is about to change.</summary>
    public void Suspend()
    {
        _areSnapshotsSuspended = true;
        _isCommitted = false;
        _writer?.Dispose();
        _writer = null;
        Fail(ref _requested, DataIsReplaced);
        Fail(ref _awaited, DataIsReplaced);
    }

    public void Allow() => (_areSnapshotsSuspended, _isCommitted) = (false, _isCommitted || replica.Ensemble is null);

    /// <summary>Abandons an incomplete snapshot. The loop must have ended.</summary>
    public void Dispose()
    {
        _writer?.Dispose();
        _prepared?.Dispose();
        _purge.Dispose();
    }

    private bool MayBegin => !_areSnapshotsSuspended && !_isPreparing && _writer is null && !replica.State.Tree.HasSnapshot;

    /// <summary>The estimated size of a snapshot in bytes.</summary>
    private long Size => replica.State.Tree.ApproximateDataSize + ((long)replica.State.Tree.Count * BytesBesideData);

    /// <summary>
    /// Handles a snapshot that failed for lack of memory, or of space although the disk reported enough, for example because of a quota.
    /// Purges old files, but does not retry the snapshot.
    /// </summary>
    private void AbandonSnapshot(SnapshotWriter writer, string reason)
    {
        writer.EndSnapshot();
        Fail(ref _awaited, reason);
        _writer = null;
        _purge.Begin(snapshot: null);
    }

    private static void Fail(ref TaskCompletionSource<Zxid>? request, string reason)
    {
        request?.SetException(new InvalidOperationException(reason));
        request = null;
    }

    private void PublishWhenLogged()
    {
        if (_writer is not null && replica.MayPublishSnapshot(_last!.Value))
            _writer.AllowPublishing();
    }

    private void ServeRequest()
    {
        if (_requested is not null)
            Prepare();
    }

    private void PrepareInBackground(long bytes)
    {
        if (!reserve.HasSpaceForSnapshot(bytes, parts.Purge))
        {
            post(new LoopInput(LoopInputKind.SnapshotRefused, null, bytes));
            return;
        }

        try
        {
            _prepared = new SnapshotWriter(post, parts, reserve);
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            parts.Log.SnapshotAbandoned(e.Message);
        }

        post(new LoopInput(LoopInputKind.SnapshotReady, _prepared));
    }
}
