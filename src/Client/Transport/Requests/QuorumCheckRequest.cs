using Coordination.Protocol;

namespace Coordination.Client;

internal enum QuorumCheckResult
{
    /// <summary>A quorum processed the request.</summary>
    Succeeded,

    /// <summary>The connected server rejected the request without asking the leader: it is overloaded, or its disk is full.</summary>
    Refused,

    /// <summary>No response arrived in time.</summary>
    Late,

    /// <summary>The connection was lost before the response arrived.</summary>
    Broken,
}

/// <summary>An awaitable quorum heartbeat: a transaction that changes nothing but still requires a quorum.</summary>
internal sealed class QuorumCheckRequest() : PendingRequest(OpCode.Multi, DisconnectRule.OutcomeUnknown)
{
    private readonly TaskCompletionSource<QuorumCheckResult> _answered = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<QuorumCheckResult> Answered => _answered.Task;

    /// <inheritdoc/>
    public override void WriteBody(ref JuteWriter writer) => InternalRequests.NeverMatches.Write(ref writer);

    /// <inheritdoc/>
    public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches) =>
        _answered.TrySetResult(ClientSession.ProvesQuorum(this, header) ? QuorumCheckResult.Succeeded : QuorumCheckResult.Refused);

    /// <inheritdoc/>
    public override void Fail(RequestFailure failure, string detail) => _answered.TrySetResult(QuorumCheckResult.Broken);
}
