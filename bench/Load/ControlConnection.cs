using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;

namespace Coordination.Bench.Load;

/// <summary>A blocking session for setup and checks. Its requests are not measured.</summary>
internal sealed class ControlConnection : IDisposable
{
    private readonly NetworkStream _stream;
    private int _xid;

    private ControlConnection(NetworkStream stream) => _stream = stream;

    /// <param name="timeout">The timeout for the handshake, in milliseconds.</param>
    public static ControlConnection Open(IPEndPoint server, int timeout = 10_000)
    {
        var socket = new Socket(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, ReceiveTimeout = timeout };
        try
        {
            socket.Connect(server);
            var stream = new NetworkStream(socket, ownsSocket: true);
            Handshake(stream, timeoutMilliseconds: 30_000);
            socket.ReceiveTimeout = 10_000;
            return new ControlConnection(stream);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Opens a session, and throws if the server refuses.</summary>
    public static void Handshake(Stream stream, int timeoutMilliseconds)
    {
        stream.Write(RequestFrames.Handshake(timeoutMilliseconds));
        var reader = new JuteReader(ReadFrame(stream));
        ConnectResponse response = reader.Read<ConnectResponse>();
        if (response.TimeoutMilliseconds <= 0)
            throw new IOException("The server refused a session.");
    }

    /// <summary>Creates a znode, or sets its data if it exists.</summary>
    public void Put(string path, byte[] data)
    {
        ErrorCode created = Call(OpCode.Create, new CreateRequest(path, data, [.. Acl.Open], CreateMode.Persistent));
        if (created == ErrorCode.NodeExists)
            created = Call(OpCode.SetData, new SetDataRequest(path, data, -1));
        if (created != ErrorCode.Ok)
            throw new IOException($"Could not create {path}: {created}.");
    }

    public void SetAcl(string path, Acl[] acl)
    {
        if (Call(OpCode.SetAcl, new SetAclRequest(path, acl, -1)) is not ErrorCode.Ok and var error)
            throw new IOException($"Could not set the ACL of {path}: {error}.");
    }

    public int CountChildren(string path)
    {
        _stream.Write(RequestFrames.Frame(OpCode.Exists, new ExistsRequest(path, Watch: false), ++_xid));
        return new JuteReader(ReadFrame(_stream).AsSpan(ReplyHeader.Size)).Read<ExistsResponse>().Stat.NumChildren;
    }

    /// <summary>Waits until the server has applied all earlier writes.</summary>
    public void Sync() => _ = Call(OpCode.Sync, new SyncRequest("/"));

    public void Dispose()
    {
        _ = Call(OpCode.CloseSession, default(EmptyRecord));
        _stream.Dispose();
    }

    private ErrorCode Call<T>(OpCode operation, in T record)
        where T : IJuteRecord<T>
    {
        _stream.Write(RequestFrames.Frame(operation, record, ++_xid));
        var reader = new JuteReader(ReadFrame(_stream));
        return reader.Read<ReplyHeader>().Error;
    }

    public static byte[] ReadFrame(Stream stream)
    {
        Span<byte> length = stackalloc byte[sizeof(int)];
        stream.ReadExactly(length);
        byte[] frame = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        stream.ReadExactly(frame);
        return frame;
    }
}
