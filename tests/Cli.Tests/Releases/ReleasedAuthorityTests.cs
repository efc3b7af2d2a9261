using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Certificates;
using Coordination.Cli.Tests.Applications;
using Coordination.Cli.Tests.Authorities;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Releases;

/// <summary>Opens <c>replacement/</c> and <c>cross-signed/</c> in tests/Releases, which eng/release-data/ToolFiles.cs wrote.</summary>
public sealed class ReleasedAuthorityTests
{
    private static readonly string[] AuthorityFiles =
        ["old-members.pem", "old-clients.pem", "ensemble/authority/members.pem", "ensemble/authority/clients.pem"];

    public static TheoryData<string> Releases => [.. ReleasedFiles.Since("0.4.0")];

    public static TheoryData<string> ReleasesWithCrossCertificates => [.. ReleasedFiles.Since("0.5.0")];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task A_replacement_that_an_earlier_release_began_can_be_finished(string release)
    {
        using TempDirectory copy = ReleasedFiles.Copy(release, "replacement");
        await using ReloadingServer host = await OpenAsync(copy);
        SecuredServer server = host.Secured;
        Assert.Equal("switch", (await server.SucceedAsync("authority status --json")).Json.GetProperty("next").GetString());
        Assert.True(await server.AcceptsAsync("old-orders.pem"));

        // Without --force, the step could stop for the connection above while it is closing.
        await host.StepAsync("authority switch --force --yes");
        await host.StepAsync("authority finish --force");

        Assert.False(await server.AcceptsAsync("old-orders.pem"));
        await server.SucceedAsync("ls /apps/orders --tls-cert ensemble/apps/orders/orders.pem --tls-ca ensemble/apps/orders/ca.pem");
    }

    [Theory]
    [MemberData(nameof(ReleasesWithCrossCertificates))]
    public async Task A_cross_certificate_from_an_earlier_release_serves_a_client_that_has_only_the_old_root(string release)
    {
        const string read = "ls /apps/orders --tls-cert ensemble/apps/orders/orders.pem --tls-ca old-ca.pem";
        using TempDirectory copy = ReleasedFiles.Copy(release, "cross-signed");
        await using ReloadingServer host = await OpenAsync(copy);
        await host.Secured.SucceedAsync(read);

        await host.StepAsync("authority finish --force");

        await host.Secured.SucceedAsync(read);
        Assert.False(await host.Secured.AcceptsAsync("old-orders.pem"));
    }

    [Fact]
    public async Task A_replacement_without_a_cross_certificate_names_the_clients_that_need_the_new_root()
    {
        using TempDirectory copy = ReleasedFiles.Copy("0.4.0", "replacement");
        await using ReloadingServer host = await OpenAsync(copy);

        foreach (string step in (string[])["switch", "finish"])
            Assert.Matches("warning: Cannot check.*CN=orders.*cannot connect", (await host.StepAsync($"authority {step} --force")).Error);
    }

    [Fact]
    public async Task Finish_checks_the_folders_of_the_clients_before_it_ends_any_access()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Symbolic links need a privilege on Windows.");
        using TempDirectory copy = ReleasedFiles.Copy("0.4.0", "replacement");
        await using ReloadingServer host = await OpenAsync(copy);
        await host.StepAsync("authority switch --force --yes");

        // Even root cannot replace this file, because the name of its temporary file is too long.
        (string roots, string target) = (host.Secured.PathOf("ensemble/apps/orders/ca.pem"), host.Secured.PathOf(new string('a', 250)));
        File.Move(roots, target);
        File.CreateSymbolicLink(roots, target);

        await host.Secured.ExpectAsync("authority finish --force --wait 0s", ExitCodes.DiskFailed, roots);
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task A_backup_certificate_from_an_earlier_release_only_takes_backups(string release)
    {
        using TempDirectory copy = ReleasedFiles.Copy(release, "replacement");
        await using ReloadingServer host = await OpenAsync(copy);
        string addresses = $"--server {host.Administrator.Server} --admin {host.Administrator.Admin}";

        await host.Secured.SucceedAsync($"backup nightly.snapshot --context ensemble/backup/nightly/context.json {addresses}");

        Assert.False(await host.Secured.AcceptsAsync("ensemble/backup/nightly/nightly.pem"));
    }

    private static Task<ReloadingServer> OpenAsync(TempDirectory copy)
    {
        var tool = new TestTool();
        tool.Directory.CopyFrom(copy.Path);
        Dictionary<string, string> authorities = AuthorityFiles.Select(file => copy.Combine(file))
            .ToDictionary(static file => SignerOf(CertificateFile.ReadAll(file)[0]), File.ReadAllText, StringComparer.Ordinal);

        // Each certificate is signed once, so that its copies in several files stay equal.
        Dictionary<string, string> renewed = new(StringComparer.Ordinal);
        foreach (string file in Directory.GetFiles(tool.Directory.Path, "*.pem", SearchOption.AllDirectories))
        {
            string text = File.ReadAllText(file);
            foreach (X509Certificate2 recorded in CertificateFile.ReadAll(file))
            {
                string pem = recorded.ExportCertificatePem();
                if (!renewed.TryGetValue(pem, out string? current))
                    renewed[pem] = current = WithCurrentDates(recorded, authorities[SignerOf(recorded)]);
                Assert.Contains(pem, text, StringComparison.Ordinal);
                text = text.Replace(pem, current, StringComparison.Ordinal);
            }

            PrivateFile.Write(file, text);
        }

        return ReloadingServer.OpenAsync(tool, copy.Combine("data"));
    }

    /// <summary>Identifies the signing key, because a new authority can have its predecessor's name. A root signs itself.</summary>
    private static string SignerOf(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().SingleOrDefault()?.KeyIdentifier is { } key
            ? Convert.ToHexString(key.Span)
            : certificate.Extensions.OfType<X509SubjectKeyIdentifierExtension>().Single().SubjectKeyIdentifier!;

    private static string WithCurrentDates(X509Certificate2 recorded, string authorityPem)
    {
        using var key = ECDsa.Create();
        key.ImportFromPem(authorityPem);
        var request = new CertificateRequest(recorded.SubjectName, recorded.PublicKey, HashAlgorithmName.SHA256);
        foreach (X509Extension extension in recorded.Extensions)
            request.CertificateExtensions.Add(extension);

        DateTimeOffset start = DateTimeOffset.UtcNow.AddDays(-1);
        DateTimeOffset end = start + (recorded.NotAfter - recorded.NotBefore);
        using X509Certificate2 issued =
            request.Create(recorded.IssuerName, X509SignatureGenerator.CreateForECDsa(key), start, end, recorded.SerialNumberBytes.Span);
        return issued.ExportCertificatePem();
    }
}
