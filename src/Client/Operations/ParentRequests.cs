using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Creates a parent container, and is sent directly before the create of its descendant. No caller awaits this request: an existing
/// container is harmless, and any other failure also makes the descendant's create fail.
/// </summary>
internal sealed class CreateParentRequest(
    TemporaryParents parents, ZnodePath path, ZnodePath kept, CreateRequest body, PendingRequest descendant, ClientTime time)
    : PendingRequest(OpCode.CreateContainer, DisconnectRule.OutcomeUnknown)
{
    public override bool IsAbandoned => descendant.IsAbandoned;

    public override void WriteBody(ref JuteWriter writer) => body.Write(ref writer);

    public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches)
    {
        long czxid = header.Error == ErrorCode.Ok ? Create2Response.Read(ref reader).Stat.Czxid : 0;
        if (header.Error == ErrorCode.Unimplemented)
            parents.ContainersUnknown = true;
        parents.ParentAnswered(path, header.Error, czxid, kept, time.Milliseconds);
    }

    public override void Fail(RequestFailure failure, string detail)
    {
        // The descendant's create fails too, and reports the failure.
    }

    public override void Interrupted() => parents.ParentUnanswered(path);
}

/// <summary>Reads a stat. It has no task: responses arrive in order, so await a later request and then read the result.</summary>
internal sealed class StatRequest(string serverPath) : PendingRequest(OpCode.Exists, DisconnectRule.OutcomeUnknown)
{
    /// <summary>The server's error code, or null if there was no response.</summary>
    public ErrorCode? Error { get; private set; }

    public ZnodeStat? Stat { get; private set; }

    public override void WriteBody(ref JuteWriter writer) => new ExistsRequest(serverPath, Watch: false).Write(ref writer);

    public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches)
    {
        if (header.Error == ErrorCode.Ok)
            Stat = ExistsResponse.Read(ref reader).Stat;
        Error = header.Error;
    }

    public override void Fail(RequestFailure failure, string detail)
    {
        // The next sweep repeats the read.
    }
}
