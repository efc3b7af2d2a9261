using System.Net.Security;
using Coordination.Testing;

namespace Coordination.Client.Tests;

public sealed class TlsSettingsTests : TlsClientSetup
{
    [Fact]
    public void Certificate_files_are_parsed_again_only_when_they_change()
    {
        TlsOptions options = new() { AuthoritiesFile = Files.Combine("ca.pem"), CertificateFile = Files.Combine("app.pem") };
        File.WriteAllText(options.AuthoritiesFile, Authority.Root.ExportCertificatePem());
        TestAuthority.WritePem(options.CertificateFile, Authority.Issue("CN=first"));
        TlsSettings settings = new(options, configure: null);
        (SslClientAuthenticationOptions first, SslClientAuthenticationOptions second) = (settings.For("a"), settings.For("b"));
        Assert.Same(first.ClientCertificateContext, second.ClientCertificateContext);
        Assert.Same(first.CertificateChainPolicy!.CustomTrustStore[0], second.CertificateChainPolicy!.CustomTrustStore[0]);

        using TestAuthority other = new("CN=Other Root");
        File.WriteAllText(options.AuthoritiesFile, other.Root.ExportCertificatePem());
        TestAuthority.WritePem(options.CertificateFile, other.Issue("CN=second"));
        SslClientAuthenticationOptions changed = settings.For("a");
        Assert.Equal("CN=second", changed.ClientCertificateContext!.TargetCertificate.Subject);
        Assert.Equal([other.Root], changed.CertificateChainPolicy!.CustomTrustStore);
    }
}
