using System.Buffers;
using System.Net.Security;
using Coordination.Server.Operations;

namespace Coordination.Server.Configuration;

/// <summary>
/// The server's side of a SASL GSSAPI exchange (RFC 4752). The client sends its ticket, and the server authenticates itself if asked. The
/// server then offers security layers, and the client chooses one. Only "none" is offered, because ZooKeeper never wraps its traffic.
/// </summary>
/// <param name="accept">Creates the security context.</param>
/// <param name="names">Maps the client's principal to its id.</param>
internal sealed class KerberosExchange(Func<NegotiateAuthentication> accept, KerberosNameRules names) : SaslExchange
{
    /// <summary>The maximum token size, which exceeds the largest ticket that Active Directory issues.</summary>
    private const int MaxToken = 64 << 10;
    private const byte NoSecurityLayer = 1;

    /// <summary>
    /// The security context, which is disposed when the exchange ends. If the client disconnects first, finalizers clean it up.
    /// </summary>
    private NegotiateAuthentication? _context;
    private Stage _stage;

    private enum Stage
    {
        Start,
        Proved,
        Offered,
        Over,
    }

    /// <inheritdoc/>
    public override SaslStep Take(ReadOnlySpan<byte> token)
    {
        Stage stage = _stage;
        _stage = Stage.Over;
        try
        {
            return stage switch
            {
                _ when token.Length > MaxToken => Fail($"the token is larger than {MaxToken} bytes"),
                Stage.Start when token.IsEmpty => Fail("the client sent no ticket; it may be configured for DIGEST-MD5"),
                Stage.Start => VerifyTicket(token),
                Stage.Proved when token.IsEmpty => Offer(),
                Stage.Offered => Complete(token),
                _ => Fail("the token is out of order"),
            };
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The Kerberos library's exception types are not public, so catch them all. One client must not stop the event loop.
            return Fail(e.GetType().Name);
        }
        finally
        {
            if (_stage == Stage.Over)
                _context?.Dispose();
        }
    }

    private static SaslStep Fail(string reason) => new(false, Failure: $"Kerberos authentication failed: {reason}");

    private SaslStep VerifyTicket(ReadOnlySpan<byte> token)
    {
        _context = accept();
        byte[]? proof = _context.GetOutgoingBlob(token, out NegotiateAuthenticationStatusCode status);

        // Kerberos completes in one step. Requiring that also excludes NTLM, which the system library may support.
        if (status != NegotiateAuthenticationStatusCode.Completed)
            return Fail($"the ticket was rejected ({status}); check the key table, the service principal and both clocks");
        if (proof is null or [])
            return Offer();

        _stage = Stage.Proved;
        return new SaslStep(true, proof);
    }

    private SaslStep Offer()
    {
        // The offer is a bit mask of security layers and a three-byte buffer size. The size is unused here, and matches Apache's.
        ArrayBufferWriter<byte> offer = new();
        NegotiateAuthenticationStatusCode status = _context!.Wrap([NoSecurityLayer, 1, 0, 0], offer, requestEncryption: false, out _);
        if (status != NegotiateAuthenticationStatusCode.Completed)
            return Fail($"the server cannot sign its offer ({status})");

        _stage = Stage.Offered;
        return new SaslStep(true, offer.WrittenSpan.ToArray());
    }

    private SaslStep Complete(ReadOnlySpan<byte> token)
    {
        // The client's reply can end with an authorization id. Ignore that unverified claim: the identity comes from the ticket.
        ArrayBufferWriter<byte> choice = new();
        if (token.IsEmpty || _context!.Unwrap(token, choice, out _) != NegotiateAuthenticationStatusCode.Completed)
            return Fail("the client's last token has no valid signature");
        if (choice.WrittenSpan is not [NoSecurityLayer, _, _, _, ..])
            return Fail("the client asks for a security layer");

        return _context.RemoteIdentity.Name is { Length: > 0 } principal && !principal.StartsWith("WELLKNOWN/ANONYMOUS@", StringComparison.Ordinal)
            ? new SaslStep(true, User: names.Map(principal))
            : Fail("the ticket is anonymous");
    }
}
