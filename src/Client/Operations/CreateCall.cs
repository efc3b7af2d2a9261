using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>A create request. It is never resent, because that could create a second znode.</summary>
/// <param name="path">The path relative to the chroot, for exceptions.</param>
/// <param name="siblings">The request that lists the parent's children after the create, or null.</param>
internal sealed class CreateCall<TRequest>(OpCode type, TRequest body, ZnodePath path, SiblingsCall? siblings)
    : Call<TRequest, Create2Response>(type, DisconnectRule.OutcomeUnknown, body, path)
    where TRequest : IJuteRecord<TRequest>
{
    private bool _hasFailed;

    /// <inheritdoc/>
    public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches)
    {
        base.Complete(header, ref reader, watches);
        _hasFailed = header.Error != ErrorCode.Ok;
    }

    /// <inheritdoc/>
    public override void Fail(RequestFailure failure, string detail)
    {
        base.Fail(failure, detail);
        _hasFailed = true;
    }

    /// <inheritdoc/>
    public override void Release()
    {
        base.Release();
        if (_hasFailed)
            siblings?.Skip();
    }
}

/// <summary>
/// Lists the parent's children directly after a create. The listing is useless without the create, so it is never resent. If the create
/// fails, the caller stops waiting for the listing, which could otherwise still be queued for a connection.
/// </summary>
internal sealed class SiblingsCall(string serverPath, ZnodePath path) : Call<GetChildren2Request, Listing>(
    OpCode.GetChildren2, DisconnectRule.OutcomeUnknown, new(serverPath, Watch: false), path)
{
    private static readonly Reply<Listing> None = new(ErrorCode.NoNode, default!, TimesSent: 0);

    /// <summary>Completes this call without a result, because the create has failed.</summary>
    public void Skip() => Release(None);
}
