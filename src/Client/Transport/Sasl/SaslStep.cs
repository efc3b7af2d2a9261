namespace Coordination.Client;

/// <summary>What the client does after a step of a SASL exchange.</summary>
internal enum SaslAction
{
    /// <summary>Sends the token and waits for the response.</summary>
    Send,

    /// <summary>Uses the connection, because both sides are authenticated.</summary>
    Complete,

    /// <summary>Tries the next server, because the failure may be temporary.</summary>
    Retry,

    /// <summary>Closes the client, because a retry would fail in the same way.</summary>
    Fail,
}

/// <summary>The result of one step of a SASL exchange. The reason is part of an error message and must not contain secrets.</summary>
internal sealed record SaslStep(SaslAction Action, byte[]? Token = null, string Reason = "")
{
    public static SaslStep Complete { get; } = new(SaslAction.Complete);

    /// <summary>The result if the server does not use SASL, which it indicates by answering the first request with a null token.</summary>
    public static SaslStep NotOffered { get; } =
        Fail("the server did not start the exchange, so it probably has no SASL configured. Configure SASL on it, or remove the Sasl options");

    public static SaslStep Send(byte[] token) => new(SaslAction.Send, token);

    public static SaslStep Retry(string reason) => new(SaslAction.Retry, Reason: reason);

    public static SaslStep Fail(string reason) => new(SaslAction.Fail, Reason: reason);
}

/// <summary>The client's side of the SASL exchange on one connection.</summary>
internal interface ISaslInitiator : IDisposable
{
    SaslStep Start();

    /// <summary>Processes the token of a successful response.</summary>
    SaslStep Continue(byte[]? token);
}
