using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Coordination.Server.Network;

/// <summary>The result of checking the server's own certificate as a peer with the same trust store would. It uses no network.</summary>
internal sealed class CertificateCheck
{
    private static readonly Oid ServerAuthentication = new("1.3.6.1.5.5.7.3.1", "serverAuth");
    private static readonly Oid ClientAuthentication = new("1.3.6.1.5.5.7.3.2", "clientAuth");

    private readonly (string Subject, DateTimeOffset Time) _start;
    private readonly (string Subject, DateTimeOffset Time) _end;

    public CertificateCheck(TlsMaterial material, ServerTlsOptions options)
    {
        Material = material;
        using X509Chain chain = Build(usage: null);
        Authority = material.AuthorityOf(chain);
        X509Certificate2[] path = [material.Certificate, .. chain.ChainElements.Skip(1).Select(element => NewestCopy(element.Certificate))];
        _start = path.Select(static one => (one.Subject, Time: new DateTimeOffset(one.NotBefore.ToUniversalTime()))).MaxBy(static one => one.Time);
        _end = path.Select(static one => (one.Subject, Time: new DateTimeOffset(one.NotAfter.ToUniversalTime()))).MinBy(static one => one.Time);

        X509ChainStatusFlags errors = ErrorsOf(chain) & ~X509ChainStatusFlags.NotTimeValid;
        if (errors != X509ChainStatusFlags.NoError && !material.IsTrustedPeer(chain, out _))
            TrustFault = $"{Name}, issued by '{material.Certificate.Issuer}', is not trusted by this server's trust store ({errors})";

        bool isAlsoClient = options.ValidatesServers && options.ClientCertificates != ClientCertificates.None;
        UsageFault = CheckUsage(ServerAuthentication) ?? (isAlsoClient ? CheckUsage(ClientAuthentication) : null);
        if (material.Certificate.Extensions.OfType<X509KeyUsageExtension>().Any(static one => !one.KeyUsages.HasFlag(X509KeyUsageFlags.DigitalSignature)))
            SigningFault = $"{Name} lacks the key usage digitalSignature";
    }

    public TlsMaterial Material { get; }

    /// <summary>The key of the certificate's authority, or null if the trust store does not contain it.</summary>
    public string? Authority { get; }

    /// <summary>The earliest expiry in the chain, including the root if either store contains it.</summary>
    public DateTimeOffset NotAfter => _end.Time;

    /// <summary>Names a required extended key usage that the chain does not allow, or is null.</summary>
    public string? UsageFault { get; }

    /// <summary>Why the trust store rejects the certificate, or null. Peers with another trust store may still accept it.</summary>
    public string? TrustFault { get; }

    /// <summary>Why the key may not sign a handshake, or null. Not all peers enforce this.</summary>
    private string? SigningFault { get; }

    private string Name => $"the certificate '{Material.Certificate.Subject}'";

    /// <summary>Why peers reject the chain at a given time, or null if it is within its validity period.</summary>
    public string? InvalidityAt(DateTimeOffset now)
    {
        if (now > _end.Time)
            return $"the certificate '{_end.Subject}' expired at {_end.Time:u}";
        return now < _start.Time ? $"the certificate '{_start.Subject}' is not valid before {_start.Time:u}" : null;
    }

    /// <summary>Describes a check of usage or trust that this certificate fails and <paramref name="previous"/> passes, or returns null.</summary>
    public string? NewFaultSince(CertificateCheck previous)
    {
        return IfNew(UsageFault, previous.UsageFault) ?? IfNew(SigningFault, previous.SigningFault) ?? IfNew(TrustFault, previous.TrustFault);

        static string? IfNew(string? fault, string? earlier) => earlier is null ? fault : null;
    }

    private static X509ChainStatusFlags ErrorsOf(X509Chain chain) =>
        chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, one) => all | one.Status);

    private string? CheckUsage(Oid usage)
    {
        using X509Chain chain = Build(usage);
        return ErrorsOf(chain).HasFlag(X509ChainStatusFlags.NotValidForUsage)
            ? $"{Name} or one of its issuers lacks the extended key usage {usage.FriendlyName}"
            : null;
    }

    /// <summary>An authority can be extended with the same name and key. If the trust store has both copies, the later expiry counts.</summary>
    private X509Certificate2 NewestCopy(X509Certificate2 issuer) => Material.Roots
        .Where(root => root.Subject == issuer.Subject && root.GetPublicKey().AsSpan().SequenceEqual(issuer.GetPublicKey()))
        .MaxBy(static root => root.NotAfter) ?? issuer;

    private X509Chain Build(Oid? usage)
    {
        X509Chain chain = new();
        X509ChainPolicy policy = chain.ChainPolicy;
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.RevocationMode = X509RevocationMode.NoCheck;
        policy.DisableCertificateDownloads = true;
        policy.CustomTrustStore.AddRange(Material.Roots);
        policy.ExtraStore.AddRange(Material.Issuers);

        // Validate a certificate that is not valid yet as of the time when it can take effect.
        if (Material.Certificate.NotBefore > policy.VerificationTime)
            policy.VerificationTime = Material.Certificate.NotBefore.AddSeconds(1);
        if (usage is not null)
            policy.ApplicationPolicy.Add(usage);
        chain.Build(Material.Certificate);
        return chain;
    }
}
