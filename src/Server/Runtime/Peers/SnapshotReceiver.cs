using System.Diagnostics.CodeAnalysis;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Consensus.Roles;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Peers;

/// <summary>
/// Receives a snapshot from the leader. The event loop passes the bytes to a thread that builds a second tree from them. Reading from the
/// socket pauses when that thread falls behind, so the raw snapshot never accumulates in memory.
/// </summary>
internal sealed class SnapshotReceiver : IDisposable
{
    /// <summary>
    /// The total size of pending entries at which <see cref="TryAbsorb"/> applies them. A smaller amount is applied later, outside the
    /// event loop, when the snapshot is installed.
    /// </summary>
    private const int AbsorbedFrom = 256 << 10;

    private readonly SnapshotStreamScanner _scanner;
    private readonly SnapshotFeed _feed;
    private readonly Zxid _zxid;
    private readonly Action<Exception?> _done;
    private RecoveredState? _state;
    private volatile bool _isLoading = true;

    /// <summary>Starts the loading thread.</summary>
    /// <param name="zxid">The last transaction in the snapshot.</param>
    /// <param name="maxLength">The maximum length of a path or a value.</param>
    /// <param name="onCapacity">Runs on the loading thread when reading can resume.</param>
    /// <param name="done">Runs on the loading thread at the end, with the error or null.</param>
    public SnapshotReceiver(Zxid zxid, int maxLength, Action onCapacity, Action<Exception?> done)
    {
        _zxid = zxid;
        _scanner = new SnapshotStreamScanner(maxLength);
        _feed = new SnapshotFeed(maxLength, onCapacity);
        _done = done;
        Thread thread = new(Run) { IsBackground = true, Name = "Coordination snapshot in" };
        thread.Start();
    }

    /// <summary>Whether all bytes of the snapshot have arrived.</summary>
    public bool HasAll => _scanner.IsComplete;

    /// <summary>Whether all bytes have arrived, and the thread is still building the tree.</summary>
    public bool IsLoading => _isLoading && HasAll;

    /// <summary>The ensemble identity in the loaded tree.</summary>
    public IdentityView Identity { get; private set; }

    /// <summary>Returns the loaded state and gives up ownership of it, so later calls return null.</summary>
    public RecoveredState? TakeState() => Interlocked.Exchange(ref _state, null);

    /// <summary>
    /// Applies to the new tree the committed transactions that the leader sent after the snapshot. Otherwise everything that the ensemble
    /// wrote during the transfer would wait in memory until the snapshot is installed.
    /// </summary>
    /// <returns>False if reading from the leader must pause, because the tree is still loading.</returns>
    /// <exception cref="JuteFormatException">An entry is not a valid transaction.</exception>
    public bool TryAbsorb(PendingEntries pending)
    {
        if (pending is not { ExtendsSnapshot: true, HasCommitted: true, Bytes: >= AbsorbedFrom })
            return true;
        if (Volatile.Read(ref _state) is not { } state)
            return false;

        LogBatch entries = pending.Detach();
        using FrameBuffer bytes = entries.Bytes;
        for (int i = 0; i < entries.Entries.Count; i++)
            state.Replay(entries[i]);
        return true;
    }

    /// <summary>Consumes received bytes.</summary>
    /// <returns>The number of bytes consumed, or 0 if the loader is behind.</returns>
    /// <exception cref="JuteFormatException">The bytes are not a valid snapshot.</exception>
    public int Take(ReadOnlySpan<byte> bytes)
    {
        if (!_feed.HasCapacity())
            return 0;

        int count = _scanner.Scan(bytes, out int body);
        _feed.Add(bytes[..body], isLast: _scanner.IsComplete);
        return count;
    }

    public void Dispose() => _feed.Dispose();

    /// <summary>
    /// Frees the tree that a snapshot has replaced, if the heap is more than half full. Near its limit, the collector can fail a large
    /// allocation before it has released such garbage. Call it only during synchronization, when the pause delays no request.
    /// </summary>
    public static void MakeRoom()
    {
        GCMemoryInfo heap = GC.GetGCMemoryInfo();
        long used = Math.Max(heap.TotalCommittedBytes, GC.GetTotalMemory(forceFullCollection: false));
        if (used > heap.TotalAvailableMemoryBytes / 2)
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
    }

    [SuppressMessage("Design", "CA1031:Do not catch general exception types", Justification = "Any failure is passed to the event loop.")]
    private void Run()
    {
        Exception? reason = null;
        try
        {
            MakeRoom();
            RecoveredState state = RecoveredState.Load(_feed, _zxid);
            Identity = EnsembleIdentity.Read(state.Tree, _zxid);
            Volatile.Write(ref _state, state);
            _feed.WaitForEnd();
        }
        catch (Exception e)
        {
            reason = e;
        }

        _isLoading = false;
        _done(reason);
    }
}
