using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Coordination.Bench.Native;
using Coordination.Protocol;

namespace Coordination.Bench.Load;

/// <summary>
/// A session that keeps a fixed number of requests in flight and times each one. Replies arrive in request order, so a ring buffer of start
/// times is enough. Without TLS, measured requests are sent directly on the socket descriptor instead of the stream.
/// </summary>
internal sealed class LoadSession : IDisposable
{
    private readonly Stream _stream;
    private readonly RequestFrames _frames;
    private readonly long[] _startedAt;
    private readonly byte[] _sendBuffer;
    private readonly byte[] _receiveBuffer;
    private int _received;
    private int _xid;
    private int _oldestXid = 1;

    private LoadSession(Stream stream, int descriptor, RequestFrames frames, int pipeline)
    {
        _stream = stream;
        Descriptor = descriptor;
        _frames = frames;
        _startedAt = new long[pipeline];
        _sendBuffer = new byte[(frames.LargestFrame + 64) * pipeline];
        _receiveBuffer = new byte[(64 * 1024) + frames.LargestFrame];
    }

    public int Descriptor { get; }

    public int InFlight => _xid + 1 - _oldestXid;

    /// <summary>The numeric path suffix for the next create or delete request.</summary>
    public long Serial { get; set; }

    public long Errors { get; private set; }

    public static LoadSession Open(
        IPEndPoint server, RequestFrames frames, int pipeline, SslClientAuthenticationOptions? tls = null, AuthPacket? credentials = null)
    {
        var socket = new Socket(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, ReceiveTimeout = 10_000 };
        socket.Connect(server);
        Stream stream = new DirectStream(socket, ownsSocket: true);
        if (tls is not null)
        {
            var secure = new SslStream(stream);
            secure.AuthenticateAsClient(tls);
            stream = secure;
        }

        ControlConnection.Handshake(stream, timeoutMilliseconds: 30_000);
        if (credentials is { } packet)
        {
            stream.Write(RequestFrames.Frame(OpCode.Auth, packet));
            _ = ControlConnection.ReadFrame(stream);
        }

        return new LoadSession(stream, (int)socket.Handle, frames, pipeline);
    }

    public void Request(Workload workload, int count)
    {
        long now = Stopwatch.GetTimestamp();
        int length = 0;
        for (int i = 0; i < count; i++)
        {
            int xid = ++_xid;
            _startedAt[xid % _startedAt.Length] = now;
            length += _frames.Write(workload, xid, Serial++, _sendBuffer.AsSpan(length));
        }

        if (_stream is SslStream)
            _stream.Write(_sendBuffer.AsSpan(0, length));
        else
            TcpDescriptor.Send(Descriptor, _sendBuffer.AsSpan(0, length));
    }

    /// <summary>Reads the available replies and returns their number.</summary>
    public int Receive(LatencyHistogram latency)
    {
        Span<byte> free = _receiveBuffer.AsSpan(_received);
        int count = _stream is SslStream ? _stream.Read(free) : TcpDescriptor.Receive(Descriptor, free);
        if (count == 0)
            throw new IOException("The server closed a connection under load.");
        _received += Math.Max(0, count);
        return TakeReplies(latency, Stopwatch.GetTimestamp());
    }

    public void Dispose()
    {
        try
        {
            _stream.Write(RequestFrames.Frame(OpCode.CloseSession, default(EmptyRecord), int.MaxValue));
            _ = ControlConnection.ReadFrame(_stream);
        }
        catch (IOException)
        {
            // If the session cannot be closed, it expires instead.
        }

        _stream.Dispose();
    }

    private int TakeReplies(LatencyHistogram latency, long now)
    {
        int answered = 0;
        int position = 0;
        while (_received - position >= sizeof(int) + ReplyHeader.Size)
        {
            var frame = _receiveBuffer.AsSpan(position, _received - position);
            int length = BinaryPrimitives.ReadInt32BigEndian(frame);
            if (frame.Length - sizeof(int) < length)
                break;

            int xid = BinaryPrimitives.ReadInt32BigEndian(frame[4..]);
            if (BinaryPrimitives.ReadInt32BigEndian(frame[16..]) != 0)
                Errors++;
            if (xid == _oldestXid)
            {
                long ticks = now - _startedAt[xid % _startedAt.Length];
                latency.Record((long)(ticks * (1e9 / Stopwatch.Frequency)));
                _oldestXid++;
                answered++;
            }
            else if (xid > 0)
            {
                throw new IOException($"Expected the reply to request {_oldestXid} but received {xid}.");
            }

            position += sizeof(int) + length;
        }

        if (position > 0)
        {
            _receiveBuffer.AsSpan(position, _received - position).CopyTo(_receiveBuffer);
            _received -= position;
        }

        return answered;
    }
}
