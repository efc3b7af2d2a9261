using System.Net;
using System.Security.Cryptography.X509Certificates;
using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>The files for TLS between members, with one certificate for all of them.</summary>
internal sealed class QuorumTlsFiles : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    /// <summary>Writes the files, and returns the settings for <c>zoo.cfg</c>.</summary>
    public Dictionary<string, string> Write(params string[] hosts)
    {
        SubjectAlternativeNameBuilder names = new();
        foreach (string host in hosts)
        {
            if (IPAddress.TryParse(host, out IPAddress? address))
                names.AddIpAddress(address);
            else
                names.AddDnsName(host);
        }

        using TestAuthority authority = new();
        using X509Certificate2 certificate = authority.Issue("CN=member", request => request.CertificateExtensions.Add(names.Build()));
        TestAuthority.WritePem(_directory.Combine("member.pem"), certificate);
        File.WriteAllText(_directory.Combine("trust.pem"), authority.Root.ExportCertificatePem());
        return new()
        {
            ["sslQuorum"] = "true",
            ["ssl.quorum.keyStore.location"] = _directory.Combine("member.pem"),
            ["ssl.quorum.trustStore.location"] = _directory.Combine("trust.pem"),
        };
    }
}
