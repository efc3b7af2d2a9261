using System.Buffers;
using System.Net;
using System.Net.Security;

namespace Coordination.Client;

/// <summary>
/// The GSSAPI mechanism (RFC 4752): mutual Kerberos authentication, then a signed agreement to use no security layer. Every method can block.
/// </summary>
internal sealed class KerberosSaslInitiator(SaslOptions options, string host) : ISaslInitiator
{
    private const byte NoSecurityLayer = 1;

    private readonly string _service = options.ServiceName ?? "zookeeper";
    private readonly string _host = options.ServerName ?? host;
    private NegotiateAuthentication? _context;
    private bool _hasChosenLayer;

    private string Principal => $"{_service}/{_host}";

    /// <summary>Gets a ticket for the server. This is the only step that contacts the KDC.</summary>
    public SaslStep Start()
    {
        _context = new(new NegotiateAuthenticationClientOptions
        {
            Package = "Kerberos",
            TargetName = Principal,
            Credential = options.UserName is null ? CredentialCache.DefaultNetworkCredentials : new(options.UserName, options.Password),
            RequireMutualAuthentication = true,
            RequiredProtectionLevel = ProtectionLevel.Sign,
        });
        byte[]? token = _context.GetOutgoingBlob(ReadOnlySpan<byte>.Empty, out NegotiateAuthenticationStatusCode status);
        if (status == NegotiateAuthenticationStatusCode.ContinueNeeded && token is not null)
            return SaslStep.Send(token);

        (string cause, bool isPermanent) = (OperatingSystem.IsLinux() ? GssDiagnosis.Explain(options, _service, _host) : null)
            ?? (status.ToString(), status == NegotiateAuthenticationStatusCode.InvalidCredentials);
        string reason = $"cannot get a Kerberos ticket for {Principal}: {cause}";
        return isPermanent ? SaslStep.Fail(reason + options.PasswordHint) : SaslStep.Retry(reason);
    }

    public SaslStep Continue(byte[]? token)
    {
        if (_hasChosenLayer)
            return SaslStep.Complete;
        if (_context!.IsAuthenticated)
            return ChooseLayer(_context, token);
        if (token is not { Length: > 0 })
            return SaslStep.NotOffered;

        byte[]? next = _context.GetOutgoingBlob(token, out NegotiateAuthenticationStatusCode status);
        return status == NegotiateAuthenticationStatusCode.Completed && _context.IsMutuallyAuthenticated
            ? SaslStep.Send(next ?? [])
            : SaslStep.Fail($"the server did not prove that it is {Principal} ({status}). Check Sasl.Mechanism and the connection string");
    }

    public void Dispose() => _context?.Dispose();

    // The server's offer and the client's reply each contain a bit mask of security layers and a three-byte buffer size.
    private SaslStep ChooseLayer(NegotiateAuthentication context, byte[]? token)
    {
        ArrayBufferWriter<byte> offer = new(), choice = new();
        if (token is not { Length: > 0 } || context.Unwrap(token, offer, out _) != NegotiateAuthenticationStatusCode.Completed)
            return SaslStep.Fail("the server's security layer offer has no valid signature");
        if (offer.WrittenSpan is not [var layers, _, _, _] || (layers & NoSecurityLayer) == 0)
            return SaslStep.Fail("the server requires a SASL security layer, which this client does not support. Use TLS instead");

        _hasChosenLayer = true;
        NegotiateAuthenticationStatusCode status = context.Wrap([NoSecurityLayer, 0, 0, 0], choice, requestEncryption: false, out _);
        return status == NegotiateAuthenticationStatusCode.Completed
            ? SaslStep.Send(choice.WrittenSpan.ToArray())
            : SaslStep.Retry($"cannot sign the last Kerberos message ({status})");
    }
}
