using System.Buffers.Binary;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;

namespace Coordination.Testing;

/// <summary>
/// A client that sends frames and records over a plain socket, without heartbeats, retries or reordering. Every wait has a long timeout, so
/// that a silent server fails a test instead of hanging it.
/// </summary>
internal sealed class RawClient : IDisposable
{
    private readonly Socket _socket;
    private readonly FrameBuffer _output = new();
    private CancellationTokenSource _limit = new();
    private int _lastXid;

    private SslStream? _tls;

    /// <summary>Restarts the timeout and returns its token, so that each wait gets the full <see cref="Hang.Limit"/>.</summary>
    private CancellationToken Limit
    {
        get
        {
            // The timeout may have elapsed between two waits.
            if (_limit.IsCancellationRequested)
                _limit = new CancellationTokenSource();
            _limit.CancelAfter(Hang.Limit);
            return _limit.Token;
        }
    }

    private RawClient(Socket socket) => _socket = socket;

    /// <summary>The session that the last handshake opened.</summary>
    public ConnectResponse Session { get; private set; }

    /// <summary>The xid of the last request. Set it to continue the numbering when a session moves to another connection.</summary>
    public int LastXid
    {
        get => _lastXid;
        set => _lastXid = value;
    }

    public IPEndPoint LocalEndPoint => (IPEndPoint)_socket.LocalEndPoint!;

    /// <summary>Connects the socket without sending a handshake.</summary>
    public static async Task<RawClient> DialAsync(EndPoint server, int? receiveBuffer = null, IPAddress? from = null)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        if (receiveBuffer is { } size)
            socket.ReceiveBufferSize = size;
        if (from is not null)
            BindToAddress(socket, from);
        await socket.ConnectAsync(server);
        return new RawClient(socket);
    }

    /// <summary>Performs a TLS handshake on the open connection. All later traffic is encrypted.</summary>
    public async Task BeginTlsAsync(SslClientAuthenticationOptions options)
    {
        SslStream tls = new(new NetworkStream(_socket));
        await tls.AuthenticateAsClientAsync(options, Limit);
        _tls = tls;
    }

    public X509Certificate2? ServerCertificate => _tls?.RemoteCertificate as X509Certificate2;

    /// <summary>Connects and opens or resumes a session. The client sends no heartbeats.</summary>
    public static async Task<RawClient> ConnectAsync(
        EndPoint server, int timeoutMilliseconds = 30_000, long sessionId = 0, byte[]? password = null, long lastZxidSeen = 0)
    {
        RawClient client = await DialAsync(server);
        await client.HandshakeAsync(new ConnectRequest(0, lastZxidSeen, timeoutMilliseconds, sessionId, password ?? new byte[16], false));
        return client;
    }

    /// <summary>Opens a session once the server is serving. <paramref name="describe"/> supplies the timeout message.</summary>
    public static async Task<RawClient> ConnectWhenServingAsync(EndPoint server, int timeoutMilliseconds, Func<string> describe)
    {
        RawClient? client = null;
        await Eventually.HoldsAsync(TryConnectAsync, describe);
        return client!;

        async Task<bool> TryConnectAsync()
        {
            try
            {
                client = await ConnectAsync(server, timeoutMilliseconds);
                return true;
            }
            catch (Exception e) when (e is SocketException or IOException)
            {
                return false;
            }
        }
    }

    /// <summary>Sends the session handshake and returns the response.</summary>
    public async Task<ConnectResponse> HandshakeAsync(ConnectRequest request)
    {
        await SendFrameAsync(request);
        byte[] frame = await ReadFrameAsync() ?? throw new IOException("The connection closed during the handshake.");
        return Session = ReadRecord<ConnectResponse>(frame);
    }

    /// <summary>Sends one request and waits for its reply, skipping notifications.</summary>
    public async Task<RawReply> CallAsync<TRequest>(OpCode operation, TRequest request)
        where TRequest : IJuteRecord<TRequest>
    {
        int xid = await SendAsync(operation, request);
        while (true)
        {
            RawReply reply = await ReadReplyAsync() ?? throw new IOException($"The connection closed before the {operation} reply.");
            if (reply.Header.Xid == xid)
                return reply;
        }
    }

    /// <summary>Sends one request without waiting for the reply, and returns its xid.</summary>
    public async Task<int> SendAsync<TRequest>(OpCode operation, TRequest request)
        where TRequest : IJuteRecord<TRequest>
    {
        int xid = operation == OpCode.Ping ? WellKnownXid.Ping : ++_lastXid;
        _output.Clear();
        WriteFrame(_output, xid, operation, request);
        await SendBytesAsync(_output.WrittenMemory);
        return xid;
    }

    /// <summary>Appends a framed request to a buffer.</summary>
    public static void WriteFrame<TRequest>(FrameBuffer buffer, int xid, OpCode operation, TRequest request)
        where TRequest : IJuteRecord<TRequest>
    {
        int mark = buffer.BeginFrame();
        JuteWriter writer = new(buffer);
        new RequestHeader(xid, operation).Write(ref writer);
        request.Write(ref writer);
        writer.Flush();
        buffer.EndFrame(mark);
    }

    /// <summary>Sends one record as a frame of its own, without a request header.</summary>
    public async Task SendFrameAsync<TRecord>(TRecord record)
        where TRecord : IJuteRecord<TRecord>
    {
        _output.Clear();
        int mark = _output.BeginFrame();
        JuteWriter writer = new(_output);
        record.Write(ref writer);
        writer.Flush();
        _output.EndFrame(mark);
        await SendBytesAsync(_output.WrittenMemory);
    }

    public async Task SendBytesAsync(ReadOnlyMemory<byte> bytes)
    {
        if (_tls is not null)
        {
            await _tls.WriteAsync(bytes, Limit);
            return;
        }

        while (!bytes.IsEmpty)
            bytes = bytes[await _socket.SendAsync(bytes, SocketFlags.None, Limit)..];
    }

    /// <summary>Shuts down the sending side. Responses can still be received.</summary>
    public void HalfClose() => _socket.Shutdown(SocketShutdown.Send);

    /// <summary>The next reply or event, or null at the end of the connection.</summary>
    public async Task<RawReply?> ReadReplyAsync() => await ReadFrameAsync() is { } frame ? RawReply.Parse(frame) : null;

    /// <summary>Reads the next frame without its length prefix, or returns null at the end of the connection.</summary>
    public async Task<byte[]?> ReadFrameAsync()
    {
        byte[] length = new byte[sizeof(int)];
        if (!await FillAsync(length))
            return null;

        byte[] frame = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        return await FillAsync(frame) ? frame : null;
    }

    /// <summary>Receives into the buffer, and returns the number of bytes read, or 0 if the connection has ended.</summary>
    public ValueTask<int> ReceiveAsync(Memory<byte> target) =>
        _tls?.ReadAsync(target, Limit) ?? _socket.ReceiveAsync(target, SocketFlags.None, Limit);

    public async Task<byte[]> ReadToEndAsync()
    {
        using MemoryStream all = new();
        byte[] piece = new byte[8192];
        try
        {
            while (await ReceiveAsync(piece) is var count and > 0)
                all.Write(piece, 0, count);
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            // Treat a connection reset like a graceful close.
        }

        return all.ToArray();
    }

    /// <summary>Decodes one record from the start of the bytes.</summary>
    public static TRecord ReadRecord<TRecord>(ReadOnlySpan<byte> bytes)
        where TRecord : IJuteRecord<TRecord>
    {
        JuteReader reader = new(bytes);
        return TRecord.Read(ref reader);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _tls?.Dispose();
        _socket.Dispose();
        _output.Dispose();
        _limit.Dispose();
    }

    private static void BindToAddress(Socket socket, IPAddress address)
    {
        // IP_BIND_ADDRESS_NO_PORT leaves the port to the connect. Otherwise each bind takes milliseconds once thousands of ports are in use.
        if (OperatingSystem.IsLinux())
            socket.SetRawSocketOption(optionLevel: 0, optionName: 24, BitConverter.GetBytes(1));
        socket.Bind(new IPEndPoint(address, 0));
    }

    private async Task<bool> FillAsync(Memory<byte> target)
    {
        try
        {
            while (!target.IsEmpty)
            {
                int count = await ReceiveAsync(target);
                if (count == 0)
                    return false;
                target = target[count..];
            }

            return true;
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            return false;
        }
    }
}

/// <summary>A reply or a watch notification. The body is empty if the header has an error.</summary>
internal sealed record RawReply(ReplyHeader Header, byte[] Body)
{
    public static RawReply Parse(byte[] frame) => new(RawClient.ReadRecord<ReplyHeader>(frame), frame[ReplyHeader.Size..]);

    public TRecord As<TRecord>()
        where TRecord : IJuteRecord<TRecord> => RawClient.ReadRecord<TRecord>(Body);
}
