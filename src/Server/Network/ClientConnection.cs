using System.Buffers.Binary;
using System.Net;
using Coordination.Protocol;

namespace Coordination.Server.Network;

/// <summary>
/// A non-blocking connection to a client or another member. Only the event loop calls it, so it needs no locks. It holds a buffer only
/// while bytes are waiting, so an idle connection holds none.
/// </summary>
internal abstract class ClientConnection(IPEndPoint remoteAddress)
{
    public const int SmallBuffer = 2 << 10;

    /// <summary>Larger output changes its owner, because a copy would double its memory.</summary>
    private const int MaxCopied = 8 << 20;

    private byte[]? _received;
    private int _start;
    private int _end;
    private byte[]? _unsent;
    private int _unsentStart;
    private int _unsentEnd;

    /// <summary>The peer's address. An IPv4 address that is mapped into IPv6 appears as IPv4.</summary>
    public IPEndPoint RemoteAddress { get; } = remoteAddress;

    /// <summary>The peer's verified certificate with its subject in RFC 2253 form, or null if it presented none.</summary>
    public virtual ClientCertificate? Certificate => null;

    public virtual bool IsSecure => false;

    /// <summary>The event loop's state for this connection.</summary>
    public object? Owner { get; set; }

    /// <summary>Whether a send is waiting for the socket. <see cref="Send"/> must not be called while it is.</summary>
    public bool IsSending { get; protected set; }

    /// <summary>The number of bytes passed to <see cref="Send"/> that the socket has not accepted yet.</summary>
    public virtual int Unsent => _unsentEnd - _unsentStart;

    /// <summary>The total size of the receive and send buffers.</summary>
    public long HeldBytes => (_received?.Length ?? 0L) + (_unsent?.Length ?? 0L);

    /// <summary>The number of bytes that the socket has accepted.</summary>
    public long SentBytes { get; protected set; }

    /// <summary>
    /// A counter that changes whenever bytes arrive at the socket, even unread ones. It shows that a peer is alive while the server has
    /// paused reading from that peer.
    /// </summary>
    public virtual long Arrivals { get; protected set; }

    /// <summary>Whether the peer has closed its side or the connection has failed. <see cref="Received"/> may still hold bytes.</summary>
    public bool HasEnded { get; protected set; }

    /// <summary>The bytes that were received but not yet consumed. The span is valid until the next read.</summary>
    public ReadOnlySpan<byte> Received => _received.AsSpan(_start, _end - _start);

    /// <summary>Whether bytes were read that have not been consumed, including those that cannot be decrypted yet.</summary>
    public virtual bool HasInput => _end > _start;

    /// <summary>The size of a new receive buffer. The connection can keep it for as long as a request is incomplete or has to wait.</summary>
    public int FirstBuffer => HasSmallBuffers ? SmallBuffer : 16 << 10;

    /// <summary>Whether the server has too many connections to give this one full-size buffers.</summary>
    public bool HasSmallBuffers { get; private set; }

    /// <summary>A soft limit on the length of <see cref="Received"/>. Beyond it, each read takes about <see cref="FirstBuffer"/> bytes.</summary>
    public int ReadTarget { get; set; } = int.MaxValue;

    /// <summary>The bytes that <see cref="KeepUnsent"/> stored and that are not sent yet.</summary>
    protected ArraySegment<byte> UnsentBytes => new(_unsent ?? [], _unsentStart, _unsentEnd - _unsentStart);

    /// <summary>Reads more bytes.</summary>
    /// <returns>True if bytes arrived or the stream ended. Otherwise <see cref="IConnectionEvents.Readable"/> is raised later.</returns>
    public abstract bool Read();

    /// <summary>Returns <see cref="HasEnded"/>, after one more read if the transport can read without waiting.</summary>
    public virtual bool PollEnd() => HasEnded;

    /// <summary>Completes the read that <see cref="IConnectionEvents.Readable"/> reported. Does nothing if no read is ready.</summary>
    public abstract void EndRead();

    /// <summary>Sends and clears <paramref name="output"/>. Sets <see cref="IsSending"/> if the socket does not accept all of it.</summary>
    public abstract void Send(FrameBuffer output);

    /// <summary>Continues a send. Call it once for each <see cref="IConnectionEvents.Writable"/>.</summary>
    public virtual void EndSend()
    {
    }

    /// <summary>
    /// Closes gracefully: sent bytes are delivered even if the peer is still sending. Do not call it while <see cref="IsSending"/>.
    /// </summary>
    public abstract void Close();

    /// <summary>A cheaper <see cref="Close"/> for use when the peer is known to have finished sending.</summary>
    public virtual void CloseFinished() => Close();

    /// <summary>Resets the connection and discards unsent bytes.</summary>
    public abstract void Abort();

    /// <summary>Raises read notifications only when at least this many bytes are waiting, or when the connection ends.</summary>
    /// <returns>False if the transport does not support this.</returns>
    public virtual bool TrySetLowWaterMark(int bytes) => false;

    /// <summary>
    /// Makes the next <see cref="Read"/> query the socket even without a read notification. No notification is raised for fewer bytes than
    /// were set with <see cref="TrySetLowWaterMark"/>.
    /// </summary>
    public virtual void ExpectBytes()
    {
    }

    /// <summary>Releases the unused part of the receive buffer. Call it when reading pauses for a while.</summary>
    public virtual void TrimReceived() => Trim(ref _received, ref _start, ref _end);

    public virtual void UseSmallBuffers() => HasSmallBuffers = true;

    public void Take(int count) => _start += count;

    /// <summary>Takes the next length-prefixed frame from <see cref="Received"/>.</summary>
    /// <param name="maxFrame">The maximum length of the body.</param>
    /// <param name="frame">The body. It is valid until the next read.</param>
    public FrameStatus TryTake(int maxFrame, out ReadOnlySpan<byte> frame)
    {
        frame = default;
        if (!TryPeekWord(out int length))
            return FrameStatus.Incomplete;
        if (length < 0 || length > maxFrame)
            return FrameStatus.Refused;
        if (_end - _start - sizeof(int) < length)
            return FrameStatus.Incomplete;

        frame = _received.AsSpan(_start + sizeof(int), length);
        _start += sizeof(int) + length;
        OnFrameTaken();
        return FrameStatus.Taken;
    }

    /// <summary>Reads the first four bytes without consuming them. Returns false if fewer have arrived.</summary>
    public bool TryPeekWord(out int word) => BinaryPrimitives.TryReadInt32BigEndian(Received, out word);

    /// <summary>Fills <paramref name="bytes"/> without consuming them. Returns false if fewer have arrived.</summary>
    public bool TryPeek(Span<byte> bytes) => _end - _start >= bytes.Length && Received[..bytes.Length].TryCopyTo(bytes);

    protected virtual void OnFrameTaken()
    {
    }

    /// <summary>Reports a failed read or write if its cause is a lack of memory. The peer causes the other failures, so they are not logged.</summary>
    protected void ReportIfOutOfMemory(Exception failure, IConnectionEvents events)
    {
        // SslStream wraps the exceptions of its operations.
        if (failure.GetBaseException() is not OutOfMemoryException)
            return;

        try
        {
            events.OutOfMemory(RemoteAddress);
        }
        catch (Exception)
        {
            // Logging needs memory too. On a thread pool thread, an unhandled exception would end the process.
        }
    }

    /// <summary>Returns space for a read. The buffer grows with the bytes that arrive, never with an untrusted length prefix.</summary>
    protected ArraySegment<byte> GetReceiveSpace()
    {
        _received ??= BufferPool.Rent(FirstBuffer);
        int length = _end - _start;
        if (length == 0)
        {
            _start = _end = 0;
        }
        else if (_end == _received.Length)
        {
            byte[] target = length > _received.Length / 2
                ? BufferPool.Rent((int)Math.Min(2L * _received.Length, Array.MaxLength))
                : _received;
            Received.CopyTo(target);
            if (!ReferenceEquals(target, _received))
                BufferPool.Return(_received);
            (_received, _start, _end) = (target, 0, length);
        }

        return new ArraySegment<byte>(_received, _end, Math.Min(_received.Length - _end, Math.Max(ReadTarget - length, FirstBuffer)));
    }

    /// <summary>Appends the bytes that were read into <see cref="GetReceiveSpace"/> to <see cref="Received"/>.</summary>
    protected void MarkReceived(int count) => _end += count;

    /// <summary>Stores the last <paramref name="count"/> bytes of the output, which the socket did not accept, and sets <see cref="IsSending"/>.</summary>
    protected void KeepUnsent(FrameBuffer output, int count)
    {
        IsSending = true;
        if (count > MaxCopied)
        {
            (_unsentStart, _unsentEnd) = (output.Length - count, output.Length);
            _unsent = output.Detach();
            return;
        }

        (_unsent, _unsentStart, _unsentEnd) = (BufferPool.Rent(count), 0, count);
        output.WrittenSpan[^count..].CopyTo(_unsent);
    }

    /// <summary>Removes bytes from the start of <see cref="UnsentBytes"/>.</summary>
    protected void MarkSent(int count)
    {
        _unsentStart += count;
        SentBytes += count;
    }

    /// <summary>Shrinks the send buffer, so that a peer that stops reading does not tie up a large buffer.</summary>
    protected void TrimUnsent() => Trim(ref _unsent, ref _unsentStart, ref _unsentEnd);

    /// <summary>Discards the send buffer and clears <see cref="IsSending"/>.</summary>
    /// <param name="isInUse">Whether a pending operation still uses the buffer, which then must not return to the pool.</param>
    protected void ReleaseUnsent(bool isInUse = false)
    {
        if (_unsent is not null && !isInUse)
            BufferPool.Return(_unsent);
        (_unsent, _unsentStart, _unsentEnd) = (null, 0, 0);
        IsSending = false;
    }

    /// <summary>Discards the receive buffer.</summary>
    /// <param name="isInUse">Whether a pending operation still uses the buffer, which then must not return to the pool.</param>
    protected void ReleaseReceived(bool isInUse = false)
    {
        if (_received is not null && !isInUse)
            BufferPool.Return(_received);
        (_received, _start, _end) = (null, 0, 0);
    }

    private void Trim(ref byte[]? buffer, ref int start, ref int end)
    {
        int length = end - start;
        if (buffer is null || (length > 0 && (buffer.Length <= FirstBuffer || length > buffer.Length / 4)))
            return;

        byte[]? smaller = null;
        if (length > 0)
        {
            smaller = BufferPool.Rent(Math.Max(length, FirstBuffer));
            buffer.AsSpan(start, length).CopyTo(smaller);
        }

        BufferPool.Return(buffer);
        (buffer, start, end) = (smaller, 0, length);
    }
}

internal enum FrameStatus
{
    /// <summary>A complete frame was taken.</summary>
    Taken,

    /// <summary>The frame has not fully arrived.</summary>
    Incomplete,

    /// <summary>The length is negative or exceeds the limit, so the rest of the stream cannot be parsed.</summary>
    Refused,
}
