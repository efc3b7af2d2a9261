using System.Buffers;
using System.Diagnostics;
using Coordination.Protocol;

namespace Coordination.Server.Replication;

/// <summary>
/// One connection's unanswered requests in order: the writes and syncs in flight, and the requests that wait for them. A read never
/// overtakes a write of its session. A write never overtakes a sync, because the zxids in the responses could then decrease.
/// </summary>
internal sealed class SessionQueue
{
    /// <summary>A longer array is only rented, or every connection that once sent a burst would keep one.</summary>
    private const int MaxKeptEntries = 64;

    private Entry[] _entries = [];
    private Entry[] _kept = [];
    private int _head;
    private int _pending;
    private int _pendingSyncs;
    private int _waitingChanges;
    private long _writeBytes;

    private enum EntryKind : byte
    {
        Write,
        Sync,
        Waiting,
        WaitingChange,
    }

    /// <summary>The server-wide statistics. Only this class updates their counts of outstanding requests and waiting bytes.</summary>
    public ReplicaStatistics? Totals { private get; set; }

    public bool IsEmpty => Count == 0;

    /// <summary>The number of requests, in flight or waiting.</summary>
    public int Count { get; private set; }

    /// <summary>The number of requests that wait for an earlier one.</summary>
    public int Waiting { get; private set; }

    /// <summary>The total size in bytes of the requests that wait for an earlier request.</summary>
    public int WaitingBytes { get; private set; }

    /// <summary>The estimated size of the responses to the waiting requests.</summary>
    public long WaitingResponseBytes { get; private set; }

    /// <summary>The size of the writes in flight and of all waiting requests.</summary>
    public long RequestBytes => _writeBytes + WaitingBytes;

    /// <summary>The size of the largest request since the queue was last empty.</summary>
    public int LargestRequest { get; private set; }

    /// <summary>Whether a write or a sync is in flight.</summary>
    public bool HasPending => _pending > 0;

    public bool HasPendingSync => _pendingSyncs > 0;

    /// <summary>Whether a new write must be queued, because a sync is in flight or an earlier write or sync has not started yet.</summary>
    public bool HoldsWrites => HasPendingSync || _waitingChanges > 0;

    /// <summary>Whether a new sync must be queued, because an earlier write or sync has not started yet.</summary>
    public bool HoldsSyncs => _waitingChanges > 0;

    /// <summary>Adds a write of <paramref name="length"/> bytes that was proposed or forwarded.</summary>
    public void AddWrite(int length)
    {
        Debug.Assert(!HoldsWrites, "A write never overtakes a sync or a queued write.");
        _pending++;
        _writeBytes += length;
        Add(new Entry(EntryKind.Write, null, length, 0, ErrorCode.Ok, 0));
    }

    public void AddSync()
    {
        Debug.Assert(!HoldsSyncs, "A sync never overtakes a queued write.");
        _pending++;
        _pendingSyncs++;
        Add(new Entry(EntryKind.Sync, null, 0, 0, ErrorCode.Ok, 0));
    }

    /// <summary>Adds a copy of a request that has to wait.</summary>
    /// <param name="rejection">The error with which the request will be rejected, or Ok.</param>
    /// <param name="isChange">Whether the request is a write or a sync that cannot start yet.</param>
    public void AddWaiting(ReadOnlySpan<byte> frame, long receivedAt, ErrorCode rejection = ErrorCode.Ok, bool isChange = false, long responseBytes = 0)
    {
        byte[] copy = BufferPool.Rent(frame.Length);
        frame.CopyTo(copy);
        Waiting++;
        WaitingBytes += frame.Length;
        Totals!.WaitingBytes += frame.Length;
        WaitingResponseBytes += responseBytes;
        if (isChange)
            _waitingChanges++;
        Add(new Entry(isChange ? EntryKind.WaitingChange : EntryKind.Waiting, copy, frame.Length, receivedAt, rejection, responseBytes));
    }

    public void CompleteWrite() => Complete(EntryKind.Write);

    public void CompleteSync()
    {
        Complete(EntryKind.Sync);
        _pendingSyncs--;
    }

    /// <summary>Gets the oldest request without removing it. Returns false if the queue is empty or that request is in flight.</summary>
    public bool TryPeekWaiting(out ReadOnlySpan<byte> frame, out long receivedAt, out ErrorCode rejection)
    {
        frame = default;
        receivedAt = 0;
        rejection = ErrorCode.Ok;
        if (Count == 0 || _entries[_head].Frame is not { } bytes)
            return false;

        ref Entry entry = ref _entries[_head];
        frame = bytes.AsSpan(0, entry.Length);
        receivedAt = entry.ReceivedAt;
        rejection = entry.Rejection;
        return true;
    }

    /// <summary>Whether the oldest request is a write or a sync that has not started.</summary>
    public bool IsChangeNext => Count > 0 && _entries[_head].Kind == EntryKind.WaitingChange;

    /// <summary>Removes the request that <see cref="TryPeekWaiting"/> returned.</summary>
    /// <returns>The request's buffer, which the caller returns to the shared pool after it has responded.</returns>
    public byte[] RemoveWaiting()
    {
        byte[] frame = EndWait(_entries[_head]);
        RemoveHead();
        return frame;
    }

    /// <summary>Finds the first write or sync that has not started, at or after a position. The oldest request has position 0.</summary>
    public bool TryFindChange(ref int position, out ReadOnlySpan<byte> frame)
    {
        for (; _waitingChanges > 0 && position < Count; position++)
        {
            if (At(position) is { Kind: EntryKind.WaitingChange } entry)
            {
                frame = entry.Frame.AsSpan(0, entry.Length);
                return true;
            }
        }

        frame = default;
        return false;
    }

    /// <summary>Lets a sync that has not started be answered like a read, as soon as the requests before it are answered.</summary>
    public void TreatAsRead(int position)
    {
        At(position) = At(position) with { Kind = EntryKind.Waiting };
        _waitingChanges--;
    }

    /// <summary>Marks a waiting write or sync as in flight.</summary>
    public void BeginWaiting(int position, bool isSync)
    {
        Entry entry = At(position);
        int length = isSync ? 0 : entry.Length;
        At(position) = new Entry(isSync ? EntryKind.Sync : EntryKind.Write, null, length, 0, ErrorCode.Ok, 0);
        _writeBytes += length;
        _pending++;
        if (isSync)
            _pendingSyncs++;
        BufferPool.Return(EndWait(entry));
    }

    public void Clear()
    {
        for (; Count > 0; RemoveHead())
        {
            if (_entries[_head].Frame is not null)
                BufferPool.Return(EndWait(_entries[_head]));
        }

        _pending = 0;
        _pendingSyncs = 0;
        _writeBytes = 0;
    }

    private ref Entry At(int position) => ref _entries[(_head + position) & (_entries.Length - 1)];

    private void Complete(EntryKind kind)
    {
        if (Count == 0 || _entries[_head].Kind != kind)
            throw new InvalidOperationException($"A {kind} completed before earlier requests of its session.");

        _writeBytes -= _entries[_head].Length;
        RemoveHead();
        _pending--;
    }

    private byte[] EndWait(in Entry entry)
    {
        Waiting--;
        WaitingBytes -= entry.Length;
        Totals!.WaitingBytes -= entry.Length;
        WaitingResponseBytes -= entry.ResponseBytes;
        if (entry.Kind == EntryKind.WaitingChange)
            _waitingChanges--;
        return entry.Frame!;
    }

    private void Add(in Entry entry)
    {
        if (Count == _entries.Length)
            Grow();
        At(Count) = entry;
        LargestRequest = Math.Max(Count == 0 ? 0 : LargestRequest, entry.Length);
        Count++;
        Totals!.Outstanding++;
        Debug.Assert(Count == _pending + Waiting, "Each request is either in flight or waiting.");
    }

    private void RemoveHead()
    {
        _entries[_head] = default;
        _head = (_head + 1) & (_entries.Length - 1);
        Count--;
        Totals!.Outstanding--;
        if (Count == 0 && _entries.Length > MaxKeptEntries)
            Replace(_kept);
    }

    private void Grow()
    {
        int length = Math.Max(4, _entries.Length * 2);
        Entry[] larger = length > MaxKeptEntries ? ByteArrays.RetryAfterCollection(static n => ArrayPool<Entry>.Shared.Rent(n), length) : new Entry[length];
        for (int i = 0; i < Count; i++)
            larger[i] = At(i);
        Replace(larger);
    }

    private void Replace(Entry[] entries)
    {
        if (_entries.Length > MaxKeptEntries)
            ArrayPool<Entry>.Shared.Return(_entries, clearArray: Count > 0);
        else
            Array.Clear(_kept = _entries);
        (_entries, _head) = (entries, 0);
    }

    private readonly record struct Entry(EntryKind Kind, byte[]? Frame, int Length, long ReceivedAt, ErrorCode Rejection, long ResponseBytes);
}
