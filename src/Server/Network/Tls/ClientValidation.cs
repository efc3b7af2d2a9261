using System.Formats.Asn1;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server.Diagnostics;

namespace Coordination.Server.Network;

/// <summary>Records the validation of one client's certificate. After the handshake, SslStream tells neither the chain nor its errors.</summary>
internal sealed class ClientValidation
{
    private const X509ChainStatusFlags Untrusted =
        X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.NotSignatureValid;

    private CertificateLifetime? _lifetime;

    /// <inheritdoc cref="ClientCertificate.Authority"/>
    public string Authority { get; private set; } = "";

    /// <summary>Names the rejected certificate and the reason, or is null.</summary>
    public string? Rejection { get; private set; }

    /// <summary>The rejected certificate, if a trusted authority issued it and it has only expired.</summary>
    public ClientCertificate? Expired { get; private set; }

    /// <summary>Wraps the validation callback of the options, without changing its decision.</summary>
    public SslServerAuthenticationOptions Observe(SslServerAuthenticationOptions handshake)
    {
        if (handshake.RemoteCertificateValidationCallback is not { } validate)
            return handshake;

        handshake.RemoteCertificateValidationCallback = (sender, certificate, chain, errors) =>
        {
            if (errors == SslPolicyErrors.None && chain?.ChainElements is [.., var root])
                Authority = ClientCertificate.KeyOf(root.Certificate);

            // Leave out the root, which the trust store can replace with an extended copy while the connection is open.
            if (chain?.ChainElements is { Count: > 2 } path)
                _lifetime = path.SkipLast(1).Select(static one => CertificateLifetime.Of(one.Certificate)).MinBy(static one => one.NotAfter);
            bool isAccepted = validate(sender, certificate, chain, errors);
            if (!isAccepted)
                RecordRejection(certificate as X509Certificate2, chain);
            return isAccepted;
        };
        return handshake;
    }

    /// <exception cref="AsnContentException">The subject cannot be decoded.</exception>
    public ClientCertificate Describe(X509Certificate2 certificate) =>
        new(DistinguishedName.ToRfc2253(certificate.SubjectName.RawData), ClientCertificate.KeyOf(certificate))
        {
            Authority = Authority,
            Lifetime = _lifetime ?? CertificateLifetime.Of(certificate),
        };

    private static string ReasonFor(X509Certificate2 certificate, X509ChainStatusFlags errors, DateTimeOffset now)
    {
        var lifetime = CertificateLifetime.Of(certificate);
        if ((errors & Untrusted) != X509ChainStatusFlags.NoError)
            return $"was issued by {RuntimeLog.Quote(certificate.Issuer)}, which this server does not trust";
        if (now > lifetime.NotAfter)
            return $"expired at {lifetime.NotAfter:u}";
        if (now < lifetime.NotBefore)
            return $"is not valid before {lifetime.NotBefore:u}";
        return errors switch
        {
            X509ChainStatusFlags.NoError => "was rejected by the validation callback",
            X509ChainStatusFlags.NotTimeValid => "has an issuer that has expired or is not valid yet",
            X509ChainStatusFlags.NotValidForUsage => "or one of its issuers lacks the extended key usage clientAuth",
            _ => $"is not valid ({errors})",
        };
    }

    private void RecordRejection(X509Certificate2? certificate, X509Chain? chain)
    {
        if (certificate is null || chain is null)
        {
            Rejection = "the client sent no certificate";
            return;
        }

        // The chain was validated by the system's clock, also if the server has another one.
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        X509ChainStatusFlags errors = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, one) => all | one.Status);
        try
        {
            ClientCertificate client = Describe(certificate);
            Rejection = $"the client certificate {RuntimeLog.Quote(client.Subject)} {ReasonFor(certificate, errors, now)}";
            Expired = errors == X509ChainStatusFlags.NotTimeValid && now > client.Lifetime.NotAfter ? client : null;
        }
        catch (AsnContentException e)
        {
            Rejection = $"cannot read the subject of the client certificate: {e.Message}";
        }
    }
}
