using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Coordination.Cli.Certificates;
using Coordination.Cli.Tests.Applications;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Releases;

/// <summary>
/// Opens <c>secured/</c> in tests/Releases, which eng/release-data/ToolFiles.cs wrote. The recorded certificates expire, so a new authority
/// certifies their subjects and keys again.
/// </summary>
public sealed class ReleasedApplicationTests
{
    public static TheoryData<string> Releases => [.. ReleasedFiles.Since("0.3.0")];

    public static TheoryData<string> ReleasesWithConfinementAndDefaultQuotas => [.. ReleasedFiles.Since("0.4.0")];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Applications_people_and_revocations_from_an_earlier_release_keep_their_effect(string release)
    {
        using TempDirectory copy = ReleasedFiles.Copy(release, "secured");
        await using SecuredServer server = await SecuredServer.StartAsync(dataDirectory: copy.Combine("data"));
        foreach (string file in (string[])["ensemble/apps/orders/orders.pem", "ensemble/people/ann/ann.pem", "revoked.pem"])
            Recertify(copy.Combine(file), server);

        string[] applications = await RowsAsync(server, "app list", "name", "root", "maxZnodes");
        Assert.Equal([$"billing /apps/billing {RecordedDefaultLimit(release)}", "orders /apps/orders 1000"], applications);
        Assert.Contains("checkout", (await server.SucceedAsync("app list")).Output, StringComparison.Ordinal);
        string revokedKey = KnownCertificate.OfPem(await File.ReadAllTextAsync(copy.Combine("revoked.pem"))).Key;
        string[] certificates = await RowsAsync(server, "cert list", "name", "state", "key");
        Assert.Contains($"orders revoked {revokedKey}", certificates);
        Assert.Equal(4, certificates.Count(static row => row.Split(' ')[0] is "orders" or "billing" or "ann"));

        Assert.False(await server.AcceptsAsync("revoked.pem"));
        Assert.Equal("19", (await server.SucceedAsync("get /apps/orders/config/Vat --tls-cert orders.pem")).Output);
        await server.DenyAsync("ls /apps/billing --tls-cert orders.pem", "set /apps/orders/config/Vat 0 --tls-cert ann.pem");
        await server.SucceedAsync("app add stock", "ls /apps/stock --tls-cert ann.pem");
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public void A_revocation_saved_by_an_earlier_release_can_be_repeated_until_its_certificate_expires(string release)
    {
        var revoked = KnownCertificate.OfPem(File.ReadAllText(ReleasedFiles.PathOf(release, "secured", "revoked.pem")));

        List<KnownCertificate> undone = new RevocationFiles(ReleasedFiles.PathOf(release, "secured", "ensemble", "revoked")).FindUndone([]);

        Assert.Equal(revoked.IsValid ? revoked : null, undone.SingleOrDefault());
    }

    [Theory]
    [MemberData(nameof(ReleasesWithConfinementAndDefaultQuotas))]
    public async Task A_person_confined_by_an_earlier_release_stays_confined_and_is_removed_with_the_application(string release)
    {
        using TempDirectory copy = ReleasedFiles.Copy(release, "secured");
        await using SecuredServer server = await SecuredServer.StartAsync(dataDirectory: copy.Combine("data"));
        Recertify(copy.Combine("ensemble/people/bob/bob.pem"), server);

        await server.SucceedAsync("app add stock", "create /apps/billing/note --tls-cert bob.pem");
        await server.DenyAsync("ls /apps/orders --tls-cert bob.pem", "ls /apps/stock --tls-cert bob.pem");

        await server.SucceedAsync("app remove billing --yes");
        Assert.DoesNotContain("CN=bob", (await server.SucceedAsync("acl get /apps/billing")).Output, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithConfinementAndDefaultQuotas))]
    public async Task Only_the_default_quota_from_an_earlier_release_yields_to_a_nested_quota(string release)
    {
        using TempDirectory copy = ReleasedFiles.Copy(release, "secured");
        await using SecuredServer server = await SecuredServer.StartAsync(dataDirectory: copy.Combine("data"));
        await server.SucceedAsync("create /apps/billing/cache");

        await server.ExpectAsync("quota set /apps/billing/cache --count 5", ExitCodes.Success, "default limit of /apps/billing no longer applies");
        await server.ExpectAsync("quota set /apps/orders/config --count 5", ExitCodes.Conflict, "cannot be nested");
    }

    /// <summary>The limit depends on the memory of the machine that recorded the release.</summary>
    private static string RecordedDefaultLimit(string release)
    {
        if (release == "0.3.0")
            return "";

        using var added = JsonDocument.Parse(File.ReadAllText(ReleasedFiles.PathOf(release, "secured", "billing-added.json")));
        return added.RootElement.GetProperty("defaultLimit").GetProperty("znodes").GetRawText();
    }

    private static async Task<string[]> RowsAsync(SecuredServer server, string command, params string[] fields) =>
    [
        .. from row in (await server.SucceedAsync($"{command} --json")).Json.EnumerateArray()
           select string.Join(' ', fields.Select(field => row.TryGetProperty(field, out JsonElement value) ? $"{value}" : "")),
    ];

    /// <summary>Writes a file of the same name, subject and key to the tool's directory.</summary>
    private static void Recertify(string file, SecuredServer server)
    {
        string pem = File.ReadAllText(file);
        using var recorded = X509Certificate2.CreateFromPem(pem);
        using var key = ECDsa.Create();
        key.ImportFromPem(pem);
        using var authority = X509Certificate2.CreateFromPemFile(server.PathOf("ensemble/authority/clients.pem"));
        using X509Certificate2 issued = new CertificateRequest(recorded.SubjectName, key, HashAlgorithmName.SHA256)
            .Create(authority, DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddDays(100), recorded.SerialNumberBytes.Span);
        PrivateFile.Write(server.PathOf(Path.GetFileName(file)), $"{issued.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
    }
}
