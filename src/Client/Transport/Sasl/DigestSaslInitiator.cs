using System.Security.Cryptography;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// The DIGEST-MD5 exchange: the client's empty token, the server's challenge, the client's response and the server's proof.
/// </summary>
internal sealed class DigestSaslInitiator(SaslOptions options) : ISaslInitiator
{
    private readonly DigestInitiator _digest = new(
        options.UserName!, options.Password!, DigestInitiator.ClientUri, Convert.ToBase64String(RandomNumberGenerator.GetBytes(30)));

    private bool _hasResponded;

    public SaslStep Start() => SaslStep.Send([]);

    public SaslStep Continue(byte[]? token)
    {
        // Always verify the server's proof: a server with allowSaslFailedClients reports success even for a wrong password, but then sends
        // no proof.
        if (_hasResponded)
        {
            return _digest.Verify(token)
                ? SaslStep.Complete
                : SaslStep.Fail("the server did not prove that it knows the password. Check Sasl.Password and the connection string");
        }

        _hasResponded = true;
        if (token is not { Length: > 0 })
            return SaslStep.NotOffered;
        return _digest.Respond(token) is { } response
            ? SaslStep.Send(response)
            : SaslStep.Fail("the server's challenge is not DIGEST-MD5 with the quality of protection 'auth'. Check Sasl.Mechanism");
    }

    public void Dispose()
    {
    }
}
