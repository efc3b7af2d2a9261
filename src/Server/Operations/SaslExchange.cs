namespace Coordination.Server.Operations;

/// <summary>The server's answer to one token.</summary>
/// <param name="Accepted">False if authentication has failed. The connection is then closed.</param>
/// <param name="Reply">The next token for the client.</param>
/// <param name="User">The authenticated user, or null while the exchange is incomplete.</param>
/// <param name="Failure">Why authentication failed, for the log. It never contains text from the client.</param>
internal readonly record struct SaslStep(bool Accepted, byte[]? Reply = null, string? User = null, string? Failure = null);

/// <summary>A SASL mechanism. The host supplies it, because a mechanism can need files or system libraries.</summary>
internal interface ISaslMechanism
{
    /// <summary>Starts a connection's SASL exchange. Each connection has at most one.</summary>
    SaslExchange Begin(long connection);
}

/// <summary>The server's side of one SASL exchange. It rejects every token after it has succeeded or failed.</summary>
internal abstract class SaslExchange
{
    /// <summary>Processes the client's next token.</summary>
    public abstract SaslStep Take(ReadOnlySpan<byte> token);
}
