using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>How to handle a request if the connection is lost before its response arrives.</summary>
internal enum DisconnectRule
{
    /// <summary>Resend the request. An <see cref="IVersionedWrite"/> must pass a check first.</summary>
    Resend,

    /// <summary>Fail the request immediately, because the client cannot know whether it was applied.</summary>
    OutcomeUnknown,
}

/// <summary>Why a request failed without a response.</summary>
internal enum RequestFailure
{
    /// <summary>No connection was available within the operation timeout.</summary>
    Unavailable,

    /// <summary>The connection was lost after the request was sent.</summary>
    OutcomeUnknown,

    Closed,

    AuthenticationFailed,

    /// <summary>The request exceeds the servers' size limit and was not sent.</summary>
    TooLarge,
}

/// <summary>A request that is waiting to be sent or waiting for its response.</summary>
internal abstract class PendingRequest(OpCode type, DisconnectRule disconnectRule)
{
    public OpCode Type { get; } = type;

    /// <summary>The operation that the server must support. For a transaction, this can be one of the operations in it.</summary>
    public virtual OpCode Requires => Type;

    public DisconnectRule DisconnectRule { get; } = disconnectRule;

    /// <summary>The id that matches the request to its response.</summary>
    public int Xid { get; set; }

    /// <summary>The time at which the request fails if it has not been sent.</summary>
    public TimeSpan SendDeadline { get; set; }

    /// <summary>When the request was last sent. This is never later than the moment its bytes left the client.</summary>
    public TimeSpan SentAt { get; set; }

    /// <summary>The session in which the request was last sent.</summary>
    public long SessionId { get; set; }

    /// <summary>How many times the request was sent. If it was resent, an earlier attempt may have been applied.</summary>
    public int TimesSent { get; set; }

    /// <summary>Whether the server needs a quorum to process the request.</summary>
    public bool NeedsQuorum => Type is OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl or OpCode.Delete
        or OpCode.SetData or OpCode.SetAcl or OpCode.Multi or OpCode.Reconfig or OpCode.CloseSession;

    /// <summary>Whether the request is a write that a caller made. Heartbeats need a quorum too, but change nothing.</summary>
    public bool IsCallersWrite => NeedsQuorum && this is IAwaited;

    /// <summary>Whether the caller has stopped waiting for the response.</summary>
    public virtual bool IsAbandoned => false;

    /// <summary>
    /// Called under the I/O lock just before the body is written, which is the last chance to decide whether to set a watch.
    /// </summary>
    public virtual void BeforeSend(WatchRegistry watches)
    {
    }

    /// <summary>Called under the I/O lock if the connection ends before the response arrives, even if the request is abandoned.</summary>
    public virtual void Interrupted()
    {
    }

    public abstract void WriteBody(ref JuteWriter writer);

    /// <summary>Processes the response.</summary>
    /// <param name="reader">Positioned at the body; empty if there is none.</param>
    /// <param name="watches">The connection's watches, in which to record a watch that the request set.</param>
    /// <exception cref="JuteFormatException">The body is malformed. The client then drops the connection.</exception>
    public abstract void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches);

    /// <summary>Fails the request without a response. <c>detail</c> is a sentence that explains the failure.</summary>
    public abstract void Fail(RequestFailure failure, string detail);
}
