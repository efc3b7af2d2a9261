using Coordination.Protocol;

namespace Coordination.Server.Embedded;

/// <summary>
/// Finds the reply to drop among the frames of one connection. Requests and replies arrive on different threads, but a request is recorded
/// before it is forwarded, so its reply cannot overtake the record.
/// </summary>
internal sealed class LinkReplies(LinkFaults faults)
{
    private bool _isGreeted;
    private volatile RequestBox? _doomed;
    private bool _isLost;

    /// <summary>Inspects a frame from the client.</summary>
    /// <returns>Always true: requests are forwarded.</returns>
    public bool Asked(ReadOnlySpan<byte> frame)
    {
        // The handshake has no header.
        if (!_isGreeted)
        {
            _isGreeted = true;
            return true;
        }

        if (frame.Length < RequestHeader.Size)
            return true;

        var reader = new JuteReader(frame);
        RequestHeader header = RequestHeader.Read(ref reader);
        if (Writes(header.Type, ref reader) && faults.TryTakeReply())
            _doomed = new(header);
        return true;
    }

    /// <summary>Inspects a frame from the server.</summary>
    /// <returns>False if this is the reply to drop.</returns>
    public bool Answered(ReadOnlySpan<byte> frame)
    {
        if (_doomed is not { } doomed || frame.Length < ReplyHeader.Size)
            return true;

        var reader = new JuteReader(frame);
        ReplyHeader header = ReplyHeader.Read(ref reader);
        if (header.Xid != doomed.Request.Xid)
            return true;
        if (header.Error == ErrorCode.Ok && !(doomed.Request.Type == OpCode.Multi && HasFailed(ref reader)))
        {
            _isLost = true;
            return false;
        }

        _doomed = null;
        faults.GiveReplyBack();
        return true;
    }

    /// <summary>Reports the dropped reply, or releases the claim on it, once both sides of the connection are closed.</summary>
    public void End()
    {
        if (_isLost)
            faults.ReplyIsLost();
        else if (_doomed is not null)
            faults.GiveReplyBack();
    }

    private static bool Writes(OpCode type, ref JuteReader reader) => type switch
    {
        OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl or OpCode.Delete or OpCode.SetData or OpCode.SetAcl => true,
        OpCode.Multi => ChangesSomething(ref reader),
        _ => false,
    };

    /// <summary>A multi that contains only checks is the heartbeat of a client that holds a lock, not a write.</summary>
    private static bool ChangesSomething(ref JuteReader reader)
    {
        try
        {
            return MultiRequest.Read(ref reader).Operations.Any(static operation => operation.Type != OpCode.Check);
        }
        catch (JuteFormatException)
        {
            // The server rejects the malformed request.
            return false;
        }
    }

    private static bool HasFailed(ref JuteReader reader) => MultiHeader.Read(ref reader).Type == OpCode.Error;

    /// <summary>A reference type, so that the other thread sees both values or neither.</summary>
    private sealed record RequestBox(RequestHeader Request);
}
