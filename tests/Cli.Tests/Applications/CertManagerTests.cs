using System.Security.Cryptography;
using Coordination.Cli.Certificates;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;
using static Coordination.Cli.Tests.Applications.SecuredServer;

namespace Coordination.Cli.Tests.Applications;

public sealed class CertManagerTests
{
    [Fact]
    public async Task An_application_uses_a_mounted_secret_and_follows_its_renewal_within_the_session()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Symbolic links need a privilege on Windows.");
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add orders --identity CN=orders");
        WriteVersion("..1");
        FileSystemInfo data = Directory.CreateSymbolicLink(server.PathOf("mount/..data"), "..1");
        foreach (FileInfo file in new DirectoryInfo(server.PathOf("mount/..1")).GetFiles())
            File.CreateSymbolicLink(server.PathOf($"mount/{file.Name}"), $"..data/{file.Name}");
        FakeLogCollector log = new();
        await using ServiceProvider provider = Services(server.PathOf("mount"))
            .AddLogging(logging => logging.AddProvider(new FakeLoggerProvider(log))).BuildServiceProvider();
        var client = provider.GetRequiredService<ICoordinationClient>();
        Znode held = await client.CreateAsync("/held", default, new() { Kind = CreateKind.Ephemeral });
        File.Copy(server.PathOf("mount/tls.crt"), server.PathOf("old.crt"));

        WriteVersion("..2");
        data.Delete();
        Directory.CreateSymbolicLink(data.FullName, "..2");
        Directory.Delete(server.PathOf("mount/..1"), recursive: true);

        await Eventually.HoldsAsync(
            () => log.GetSnapshot().Any(static record => record.Id.Name == "CertificateRenewed"), () => string.Join('\n', log.GetSnapshot()));
        await server.SucceedAsync("cert revoke --file old.crt --force --yes");
        await client.SetAsync("/held", "renewed");
        Assert.Equal(held.Stat.EphemeralOwner, client.Session.Id);

        void WriteVersion(string name)
        {
            using var authority = CertificateAuthority.Load(server.PathOf("ensemble/authority/clients.pem"));
            string pem = authority.Issue("CN=orders");
            Index end = PemEncoding.Find(pem).Location.End;
            PrivateFile.Write(server.PathOf($"mount/{name}/tls.crt"), pem[..end]);
            PrivateFile.Write(server.PathOf($"mount/{name}/tls.key"), pem[end..]);
            File.Copy(server.PathOf("ensemble/ca.pem"), server.PathOf($"mount/{name}/ca.crt"));
            File.Copy(server.PathOf("ensemble/apps/orders/appsettings.Production.json"), server.PathOf($"mount/{name}/appsettings.Production.json"));
        }
    }

    [Theory]
    [InlineData("ca.pem tls.crt tls.key ca.crt", null, "tls.crt tls.key ca.pem")]
    [InlineData("orders.pem ca.pem tls.crt tls.key ca.crt", null, "orders.pem  ca.pem")]
    [InlineData("ca.pem tls.crt tls.key", "elsewhere.pem", "elsewhere.pem  ca.pem")]
    public void A_secret_replaces_only_the_files_that_the_folder_names_and_lacks(string files, string? ownCertificate, string expected)
    {
        using var folder = new TempDirectory();

        TlsOptions tls = TlsOf(folder, files, ownCertificate);

        Assert.Equal(expected, $"{Path.GetFileName(tls.CertificateFile)} {Path.GetFileName(tls.KeyFile)} {Path.GetFileName(tls.AuthoritiesFile)}");
    }

    [Fact]
    public void A_secret_without_its_key_stops_the_start()
    {
        using var folder = new TempDirectory();

        var failure = Assert.Throws<OptionsValidationException>(() => TlsOf(folder, "ca.pem tls.crt", ownCertificate: null));

        Assert.Contains("no file tls.key", failure.Message, StringComparison.Ordinal);
    }

    private static TlsOptions TlsOf(TempDirectory folder, string files, string? ownCertificate)
    {
        File.WriteAllText(folder.Combine("appsettings.Production.json"), """
            {
              "ConnectionStrings": { "Coordination": "production.invalid:2281/apps/orders" },
              "Coordination": { "Tls": { "Enabled": true, "AuthoritiesFile": "ca.pem", "CertificateFile": "orders.pem" } }
            }
            """);
        Array.ForEach(files.Split(' '), file => File.WriteAllText(folder.Combine(file), ""));
        using ServiceProvider provider = Services(folder.Path)
            .Configure<CoordinationOptions>(options => options.Tls.CertificateFile = ownCertificate ?? options.Tls.CertificateFile).BuildServiceProvider();
        return provider.GetRequiredService<IOptions<CoordinationOptions>>().Value.Tls;
    }

    private static ServiceCollection Services(string folder)
    {
        var services = new ServiceCollection();
        services.AddSingleton<IConfiguration>(
            new ConfigurationBuilder().AddInMemoryCollection([new("Coordination:SettingsDirectory", folder)]).Build());
        services.AddCoordination().UseTestClock();
        return services;
    }
}
