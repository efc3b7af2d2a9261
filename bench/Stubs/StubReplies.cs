using System.Buffers.Binary;
using Coordination.Protocol;

namespace Coordination.Bench.Stubs;

/// <summary>
/// Builds replies without a data tree, to do the least work that the ZooKeeper protocol allows. A read returns as many bytes as the most
/// recent write contained. Only the event loop's thread uses this class.
/// </summary>
internal sealed class StubReplies
{
    private byte[] _value = [];
    private long _zxid;

    /// <summary>Whether the last request set a watch. The stub has only one znode, so every watch is on it.</summary>
    public bool LeftWatch { get; private set; }

    /// <summary>Whether the last request changed the znode.</summary>
    public bool Changed { get; private set; }

    /// <summary>Appends a data change event.</summary>
    public void Notify(FrameBuffer output)
    {
        int mark = output.BeginFrame();
        var writer = new JuteWriter(output);
        writer.Write(new ReplyHeader(WellKnownXid.Notification, _zxid, ErrorCode.Ok));
        writer.Write(new WatcherEvent(WatchEventType.NodeDataChanged, EventState.SyncConnected, "/bench/watched"));
        writer.Flush();
        output.EndFrame(mark);
    }

    /// <summary>Appends the reply to a request. <paramref name="frame"/> has no length prefix.</summary>
    /// <returns>Whether the reply must wait until the request has been fsynced.</returns>
    public bool Respond(ReadOnlySpan<byte> frame, bool isHandshake, FrameBuffer output)
    {
        LeftWatch = false;
        Changed = false;
        int mark = output.BeginFrame();
        var writer = new JuteWriter(output);
        bool isWrite = isHandshake ? AcceptHandshake(ref writer) : Reply(frame, ref writer);
        writer.Flush();
        output.EndFrame(mark);
        return isWrite;
    }

    private bool AcceptHandshake(ref JuteWriter writer)
    {
        writer.Write(new ConnectResponse(0, 30_000, ++_zxid, new byte[16], ReadOnly: false));
        return true;
    }

    private bool Reply(ReadOnlySpan<byte> frame, ref JuteWriter writer)
    {
        int xid = BinaryPrimitives.ReadInt32BigEndian(frame);
        var operation = (OpCode)BinaryPrimitives.ReadInt32BigEndian(frame[4..]);
        ReadOnlySpan<byte> body = frame[RequestHeader.Size..];
        bool isWrite = operation is OpCode.Create or OpCode.SetData or OpCode.Delete or OpCode.CloseSession;
        if (isWrite)
            _zxid++;
        writer.Write(new ReplyHeader(xid, _zxid, ErrorCode.Ok));
        switch (operation)
        {
            case OpCode.GetData:
                LeftWatch = body[^1] != 0;
                writer.WriteBuffer(_value.AsSpan());
                writer.Write(default(ZnodeStat));
                break;
            case OpCode.SetData:
                Changed = true;
                Remember(body);
                writer.Write(default(ZnodeStat));
                break;
            case OpCode.Create:
                Remember(body);
                writer.WriteBuffer(PathOf(body));
                break;
            default:
                break;
        }

        return isWrite;
    }

    private void Remember(ReadOnlySpan<byte> body)
    {
        ReadOnlySpan<byte> afterPath = body[(sizeof(int) + PathOf(body).Length)..];
        int length = Math.Max(0, BinaryPrimitives.ReadInt32BigEndian(afterPath));
        if (_value.Length != length)
            _value = new byte[length];
    }

    private static ReadOnlySpan<byte> PathOf(ReadOnlySpan<byte> body) =>
        body.Slice(sizeof(int), BinaryPrimitives.ReadInt32BigEndian(body));
}
