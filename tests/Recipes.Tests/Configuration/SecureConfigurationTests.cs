using System.Security.Cryptography.X509Certificates;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes.Tests;

public sealed class SecureConfigurationTests
{
    [Fact]
    public async Task A_source_authenticates_with_its_TLS_client_certificate()
    {
        using var directory = new TempDirectory();
        using var authority = new TestAuthority();
        using X509Certificate2 own = authority.Issue("CN=orders", use: TestAuthority.ClientUse);
        TestAuthority.WritePem(directory.Combine("orders.pem"), own);
        await File.WriteAllTextAsync(directory.Combine("ca.pem"), authority.Root.ExportCertificatePem() + "\n", CancellationToken.None);
        var tls = new TlsOptions
        {
            Enabled = true,
            AuthoritiesFile = directory.Combine("ca.pem"),
            CertificateFile = directory.Combine("orders.pem"),
        };
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new()
        {
            Configure = options =>
            {
                options.Tls.Port = 0;
                options.Tls.Certificate = authority.Issue("CN=localhost", use: TestAuthority.ServerUse);
                options.Tls.TrustedRoots.Add(authority.Root);
            },
        });
        string servers = $"127.0.0.1:{server.SecurePort}";
        await using (CoordinationClient client = CoordinationClient.Create(servers, options => options.Tls = tls))
            await client.CreateAsync("/config/vat", "19"u8.ToArray(), new() { CreateParents = true, Acl = Acl.Creator });

        IConfigurationRoot root = await Task.Run(() => new ConfigurationBuilder().AddCoordination(servers, "/config", source => source.Tls = tls).Build());

        using (root as IDisposable)
            Assert.Equal("19", root["vat"]);
    }
}
