using System.Collections.Concurrent;
using Coordination.Protocol;

namespace Coordination.Server.Embedded;

/// <summary>
/// Finds the reply that <see cref="EmbeddedLink.LoseNextReplyAsync"/> drops on one connection. Requests and replies arrive on different
/// threads, but a request is recorded before it is forwarded, so it is always known by the time its reply arrives.
/// </summary>
internal sealed class LinkReplies(LinkFaults faults)
{
    // The writes in flight, by xid. The reply to drop is that of the first successful write, which can be any of them.
    private readonly ConcurrentDictionary<int, (OpCode Type, Task Fault)> _writes = new();
    private bool _hasHandshake;
    private bool _isLost;

    /// <returns>Always true, because every request is forwarded.</returns>
    public bool OnRequest(ReadOnlySpan<byte> frame)
    {
        // The first frame is the session handshake, which has no request header.
        if (!_hasHandshake)
        {
            _hasHandshake = true;
            return true;
        }

        if (frame.Length < RequestHeader.Size)
            return true;

        var reader = new JuteReader(frame);
        RequestHeader header = RequestHeader.Read(ref reader);
        if (faults.PendingLoss is { } fault && Writes(header.Type, ref reader))
            _writes[header.Xid] = (header.Type, fault);
        return true;
    }

    /// <summary>Inspects a frame from the server.</summary>
    /// <returns>False if this is the reply to drop.</returns>
    public bool OnResponse(ReadOnlySpan<byte> frame)
    {
        if (frame.Length < ReplyHeader.Size)
            return true;

        var reader = new JuteReader(frame);
        ReplyHeader header = ReplyHeader.Read(ref reader);
        if (!_writes.TryRemove(header.Xid, out (OpCode Type, Task Fault) write))
            return true;
        if (header.Error != ErrorCode.Ok || (write.Type == OpCode.Multi && HasFailed(ref reader)) || !faults.TryTakeReply(write.Fault))
            return true;

        _isLost = true;
        return false;
    }

    /// <summary>Reports the dropped reply, if any, once both sides of the connection are closed.</summary>
    public void End()
    {
        if (_isLost)
            faults.ReplyIsLost();
    }

    private static bool Writes(OpCode type, ref JuteReader reader) => type switch
    {
        OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl or OpCode.Delete or OpCode.SetData or OpCode.SetAcl => true,
        OpCode.Multi => ContainsWrite(ref reader),
        _ => false,
    };

    /// <summary>
    /// Whether a multi contains a write. Clients that hold a lock send check-only multis as heartbeats, and the replies to those must not
    /// be dropped.
    /// </summary>
    private static bool ContainsWrite(ref JuteReader reader)
    {
        try
        {
            return MultiRequest.Read(ref reader).Operations.Any(static operation => operation.Type != OpCode.Check);
        }
        catch (JuteFormatException)
        {
            // The request is malformed, so the server will reject it.
            return false;
        }
    }

    private static bool HasFailed(ref JuteReader reader) => MultiHeader.Read(ref reader).Type == OpCode.Error;
}
