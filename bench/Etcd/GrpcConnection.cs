using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Text;
using Coordination.Bench.Native;

namespace Coordination.Bench.Etcd;

/// <summary>A gRPC call whose bytes are built once, so that repeating it costs only a copy.</summary>
/// <param name="method">The path, such as <c>/etcdserverpb.KV/Put</c>.</param>
/// <param name="message">The request, of less than 16 KiB.</param>
internal sealed class GrpcRequest(string method, byte[] message)
{
    /// <summary>The method, scheme, path, authority and content type headers, encoded with HPACK's static table only.</summary>
    public byte[] Headers { get; } =
        [0x83, 0x86, 0x04, (byte)method.Length, .. Encoding.ASCII.GetBytes(method), 0x01, 4, .. "etcd"u8, 0x0F, 0x10, 16, .. "application/grpc"u8];

    public byte[] Body { get; } = [0, 0, 0, (byte)(message.Length >> 8), (byte)message.Length, .. message];

    /// <summary>Whether the call stays open and has many responses.</summary>
    public bool IsStreaming { get; init; }
}

/// <summary>
/// A minimal gRPC client on a raw socket descriptor, because a full HTTP/2 client would take too much CPU time away from etcd. It needs no
/// flow control: it advertises the maximum window sizes at the start, and sends far less than the server's window allows.
/// </summary>
internal sealed class GrpcConnection : IDisposable
{
    private const int HeaderSize = 9;
    private const int MessagePrefixSize = 5;
    private const byte EndStream = 1;
    private const byte Ack = 1;
    private const byte EndHeaders = 4;
    private readonly ArrayBufferWriter<byte> _output = new();
    private readonly Dictionary<int, (bool IsStreaming, Action<byte[]> OnResponse)> _calls = [];
    private readonly byte[] _input = new byte[32 * 1024];
    private int _received;
    private int _lastStream = -1;

    public GrpcConnection(IPEndPoint server)
    {
        Descriptor = TcpDescriptor.Connect(server);
        TcpDescriptor.SetNoDelay(Descriptor);
        _output.Write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8);
        Append(FrameType.Settings, 0, 0, [0, 4, 0x7F, 0, 0, 0]);
        Append(FrameType.WindowUpdate, 0, 0, [0x7F, 0, 0, 0]);
    }

    private enum FrameType
    {
        Data = 0,
        Headers = 1,
        Reset = 3,
        Settings = 4,
        Ping = 6,
        WindowUpdate = 8,
    }

    public int Descriptor { get; }

    /// <summary>The number of calls that ended without a response.</summary>
    public int Failures { get; private set; }

    /// <summary>Queues a call until the next <see cref="Flush"/> or the end of the next <see cref="Receive"/>.</summary>
    public void Call(GrpcRequest request, Action<byte[]> onResponse)
    {
        _lastStream += 2;
        _calls[_lastStream] = (request.IsStreaming, onResponse);
        Append(FrameType.Headers, EndHeaders, _lastStream, request.Headers);
        Append(FrameType.Data, request.IsStreaming ? (byte)0 : EndStream, _lastStream, request.Body);
    }

    public void Flush()
    {
        TcpDescriptor.Send(Descriptor, _output.WrittenSpan);
        _output.ResetWrittenCount();
    }

    /// <summary>Reads the available frames and runs the callbacks of their calls.</summary>
    public void Receive()
    {
        int count = TcpDescriptor.Receive(Descriptor, _input.AsSpan(_received));
        if (count == 0)
            throw new IOException("etcd closed a connection under load.");
        Span<byte> rest = _input.AsSpan(0, _received + Math.Max(0, count));
        while (rest.Length >= HeaderSize && HeaderSize + (BinaryPrimitives.ReadInt32BigEndian(rest) >> 8) is var end && end <= rest.Length)
        {
            Handle((FrameType)rest[3], rest[4], BinaryPrimitives.ReadInt32BigEndian(rest[5..]), rest[HeaderSize..end]);
            rest = rest[end..];
        }

        rest.CopyTo(_input);
        _received = rest.Length;
        Flush();
    }

    public void Dispose() => _ = Libc.Close(Descriptor);

    private void Handle(FrameType type, byte flags, int stream, ReadOnlySpan<byte> payload)
    {
        switch (type)
        {
            // etcd sends each small message in one frame.
            case FrameType.Data when !payload.IsEmpty:
                (bool isStreaming, Action<byte[]> onResponse) = _calls[stream];
                if (!isStreaming)
                    _calls.Remove(stream);
                onResponse(payload[MessagePrefixSize..].ToArray());
                break;
            case FrameType.Reset:
            case FrameType.Headers when (flags & EndStream) != 0:
                Failures += _calls.Remove(stream) ? 1 : 0;
                break;
            case FrameType.Settings or FrameType.Ping when (flags & Ack) == 0:
                Append(type, Ack, 0, type == FrameType.Ping ? payload : []);
                break;
            default:
                break;
        }
    }

    private void Append(FrameType type, byte flags, int stream, ReadOnlySpan<byte> payload)
    {
        Span<byte> header = stackalloc byte[HeaderSize];
        BinaryPrimitives.WriteInt32BigEndian(header, (payload.Length << 8) | (int)type);
        header[4] = flags;
        BinaryPrimitives.WriteInt32BigEndian(header[5..], stream);
        _output.Write(header);
        _output.Write(payload);
    }
}

/// <summary>gRPC connections that one thread serves through one epoll instance.</summary>
internal sealed class GrpcClients : IDisposable
{
    private readonly Epoll _epoll = new();

    public GrpcClients(IEnumerable<IPEndPoint> servers)
    {
        All = [.. servers.Select(static server => new GrpcConnection(server))];
        foreach ((int index, GrpcConnection connection) in All.Index())
            _epoll.Watch(connection.Descriptor, index);
    }

    public IReadOnlyList<GrpcConnection> All { get; }

    /// <summary>Makes one call on a new connection and waits for its response.</summary>
    public static byte[] Call(IPEndPoint server, GrpcRequest request)
    {
        using var clients = new GrpcClients([server]);
        byte[]? response = null;
        clients.All[0].Call(request, message => response = message);
        clients.All[0].Flush();
        clients.ReceiveUntil(() => response is not null);
        return response!;
    }

    /// <summary>Processes responses until <paramref name="isDone"/> returns true, and throws if a call fails.</summary>
    public void ReceiveUntil(Func<bool> isDone, Action? betweenBatches = null)
    {
        for (bool isFirst = true; !isDone(); isFirst = false)
        {
            if (!isFirst)
                betweenBatches?.Invoke();
            (int count, int failures) = Poll(20_000);
            if (count == 0 || failures > 0)
                throw new IOException(count == 0 ? "etcd did not respond for 20 s." : "A call to etcd failed.");
        }
    }

    /// <summary>Reads from every readable connection. Returns the number of those connections and of their failed calls.</summary>
    public (int Count, int Failures) Poll(int timeoutMilliseconds)
    {
        Span<long> ready = stackalloc long[256];
        (int count, int failures) = (_epoll.Wait(ready, timeoutMilliseconds), 0);
        foreach (long index in ready[..count])
        {
            All[(int)index].Receive();
            failures += All[(int)index].Failures;
        }

        return (count, failures);
    }

    public void Dispose()
    {
        foreach (GrpcConnection connection in All)
            connection.Dispose();
        _epoll.Dispose();
    }
}
