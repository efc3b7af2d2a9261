using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// A response. The body is valid only for <see cref="ErrorCode.Ok"/>. If the request was sent more than once, an earlier attempt may have
/// been applied.
/// </summary>
internal readonly record struct Reply<T>(ErrorCode Error, T Body, int TimesSent);

/// <summary>The response to a create, and the parent's children if they were requested and could be read.</summary>
internal readonly record struct CreateOutcome(Reply<Create2Response> Reply, ZnodeChildren? Siblings);

/// <summary>An awaited request whose result is the error code and the response body. The request body contains server paths.</summary>
internal class Call<TRequest, TResponse>(OpCode type, DisconnectRule disconnectRule, TRequest body, ZnodePath? path)
    : AwaitedRequest<Reply<TResponse>>(type, disconnectRule, path)
    where TRequest : IJuteRecord<TRequest>
    where TResponse : IJuteRecord<TResponse>
{
    protected TRequest Body { get; set; } = body;

    /// <inheritdoc/>
    public override void WriteBody(ref JuteWriter writer) => Body.Write(ref writer);

    /// <inheritdoc/>
    public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches)
    {
        TResponse response = header.Error == ErrorCode.Ok ? TResponse.Read(ref reader) : default!;
        OnResponse(header.Error, response, watches);
        Succeed(new(header.Error, response, TimesSent));
    }

    /// <summary>Called on the I/O thread when the response arrives, before the caller is notified.</summary>
    protected virtual void OnResponse(ErrorCode error, TResponse response, WatchRegistry watches)
    {
    }
}
