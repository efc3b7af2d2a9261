using System.Buffers.Binary;
using System.Net;
using Coordination.Bench.Native;
using Coordination.Protocol;

namespace Coordination.Bench.Load;

/// <summary>A session that exchanges raw frames on a raw descriptor, for workloads in which the client reacts to each response.</summary>
internal sealed class WireSession : IDisposable
{
    private static readonly byte[] CloseRequest = RequestFrames.Frame(OpCode.CloseSession, default(EmptyRecord), int.MaxValue);

    private readonly byte[] _buffer = new byte[4096];
    private int _start;
    private int _end;

    private WireSession(int descriptor) => Descriptor = descriptor;

    public int Descriptor { get; }

    /// <summary>Connects and sends a handshake, without waiting for the response.</summary>
    public static WireSession Connect(IPEndPoint server, byte[] handshake)
    {
        var session = new WireSession(TcpDescriptor.Connect(server));
        try
        {
            TcpDescriptor.SetNoDelay(session.Descriptor);
            session.Send(handshake);
            return session;
        }
        catch (IOException)
        {
            session.Disconnect();
            throw;
        }
    }

    /// <summary>Opens a session, and throws if the server refuses.</summary>
    public static WireSession Open(IPEndPoint server)
    {
        WireSession session = Connect(server, RequestFrames.Handshake(30_000));
        var reader = new JuteReader(session.Await());
        if (reader.Read<ConnectResponse>().TimeoutMilliseconds <= 0)
            throw new IOException("The server refused a session.");
        return session;
    }

    public void Send(ReadOnlySpan<byte> frame) => TcpDescriptor.Send(Descriptor, frame);

    /// <summary>Reads the available bytes. <see cref="TryTake"/> then returns the frames in them.</summary>
    public void Receive()
    {
        if (_start > 0)
        {
            _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
            _end -= _start;
            _start = 0;
        }

        int count = TcpDescriptor.Receive(Descriptor, _buffer.AsSpan(_end));
        if (count == 0)
            throw new IOException("The server closed a connection under load.");
        _end += Math.Max(0, count);
    }

    /// <summary>Takes the next complete frame, without its length prefix. It is valid until the next <see cref="Receive"/>.</summary>
    public bool TryTake(out ReadOnlySpan<byte> frame)
    {
        frame = default;
        if (_end - _start < sizeof(int))
            return false;
        int length = BinaryPrimitives.ReadInt32BigEndian(_buffer.AsSpan(_start));
        if (_end - _start - sizeof(int) < length)
            return false;

        frame = _buffer.AsSpan(_start + sizeof(int), length);
        _start += sizeof(int) + length;
        return true;
    }

    /// <summary>Blocks until the next frame arrives. Do not call it during a measurement.</summary>
    public ReadOnlySpan<byte> Await()
    {
        using var epoll = new Epoll();
        epoll.Watch(Descriptor, 0);
        Span<long> ready = stackalloc long[1];
        while (true)
        {
            if (TryTake(out ReadOnlySpan<byte> frame))
                return frame;
            if (epoll.Wait(ready, 10_000) == 0)
                throw new TimeoutException("No reply for 10 s.");
            Receive();
        }
    }

    public void Dispose()
    {
        try
        {
            Send(CloseRequest);
            while (BinaryPrimitives.ReadInt32BigEndian(Await()) != int.MaxValue)
            {
                // Skip the events and late replies that precede the reply to closeSession.
            }
        }
        catch (Exception error) when (error is IOException or TimeoutException)
        {
            // If the session cannot be closed, it expires instead.
        }

        Disconnect();
    }

    /// <summary>Closes the connection but not the session.</summary>
    public void Disconnect() => _ = Libc.Close(Descriptor);
}
