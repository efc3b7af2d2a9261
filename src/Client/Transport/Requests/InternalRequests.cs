using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>A request that the client sends on its own behalf, such as a heartbeat. No caller awaits its response.</summary>
internal sealed class InternalRequest<TRequest>(OpCode type, TRequest body) : PendingRequest(type, DisconnectRule.OutcomeUnknown)
    where TRequest : IJuteRecord<TRequest>
{
    /// <inheritdoc/>
    public override void WriteBody(ref JuteWriter writer) => body.Write(ref writer);

    /// <inheritdoc/>
    public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches)
    {
    }

    /// <inheritdoc/>
    public override void Fail(RequestFailure failure, string detail)
    {
    }
}

internal static class InternalRequests
{
    // No znode has this version: versions start at zero, and -1 matches any version.
    private const int ImpossibleVersion = -2;

    /// <summary>A transaction that always fails and so changes nothing, but that the leader can answer only with a quorum.</summary>
    public static readonly MultiRequest NeverMatches = new([new MultiOperation(OpCode.Check, "/", Version: ImpossibleVersion)]);

    /// <summary>
    /// Creates a heartbeat that needs a quorum. It is sent while a caller, such as a lock holder, depends on the session.
    /// </summary>
    public static PendingRequest QuorumProbe() => new InternalRequest<MultiRequest>(OpCode.Multi, NeverMatches);

    public static PendingRequest CloseSession() => new InternalRequest<EmptyRecord>(OpCode.CloseSession, default);

    public static PendingRequest AskForSiblings() => new InternalRequest<ExistsRequest>(OpCode.Exists, new(SiblingEvents.OptInPath, Watch: false));

    public static PendingRequest AskForHeartbeats() =>
        new InternalRequest<ExistsRequest>(OpCode.Exists, new(MemberHeartbeats.OptInPath, Watch: false));

    public static PendingRequest AcceptRejectedWatches() =>
        new InternalRequest<ExistsRequest>(OpCode.Exists, new(RejectedWatches.OptInPath, Watch: false));

    /// <summary>Removes a watch that has no listeners. The path is a server path.</summary>
    public static PendingRequest RemoveWatches(string path, WatcherType type) =>
        new InternalRequest<RemoveWatchesRequest>(OpCode.RemoveWatches, new(path, type));

    /// <summary>
    /// Restores watches. It uses setWatches unless a watch is recursive, because servers before 3.6 do not support setWatches2.
    /// </summary>
    public static PendingRequest SetWatches(in SetWatches2 batch) => batch.PersistentRecursive is { Count: > 0 }
        ? new SetWatches2Request(batch)
        : new InternalRequest<SetWatches>(OpCode.SetWatches, new(batch.RelativeZxid, batch.Data, batch.Exist, batch.Child));
}
