using System.Security.Cryptography.X509Certificates;
using System.Text;
using Coordination.Cli.Certificates;
using Coordination.Client;
using static Coordination.Cli.Tests.Applications.SecuredServer;

namespace Coordination.Cli.Tests.Applications;

public sealed class CertificateTests
{
    [Fact]
    public async Task A_person_has_the_chosen_access_to_earlier_concurrent_and_later_applications()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add orders --max-znodes 9");
        await Task.WhenAll(server.SucceedAsync("cert issue ann --full"), server.SucceedAsync("app add shop"));
        await server.SucceedAsync("app add billing");

        await server.SucceedAsync(
            $"create /a --app orders {AsAnn}", $"create /a --app shop {AsAnn}", $"create /a --app billing --acl auth::cdrwa {AsAnn}");
        await server.DenyAsync($"create /apps/new {AsAnn}", $"quota rm /apps/orders {AsAnn}");

        await server.ExpectAsync("cert issue ann --read-only", ExitCodes.Declined, "already exists");
        await server.SucceedAsync("cert issue ann --read-only --yes", $"tree / {AsAnn}", $"app list {AsAnn}", $"cert list {AsAnn}");
        await server.DenyAsync($"set /a 1 --app orders {AsAnn}", $"set /a 1 --app billing {AsAnn}", $"create /a {AsAnn}");

        Assert.DoesNotContain(
            "ann", (await server.SucceedAsync("cert revoke ann --yes", "cert revoke ann", "acl /apps/orders")).Output, StringComparison.Ordinal);
        Assert.False(await server.AcceptsAsync("ensemble/people/ann/ann.pem"));
    }

    [Theory]
    [InlineData("orders", "ensemble/apps/orders/orders.pem")]
    [InlineData("admin", "ensemble/admin.pem")]
    [InlineData("app", "ensemble/app/app.pem")]
    [InlineData("--file reports.pem", "reports.pem")]
    public async Task A_renewed_certificate_keeps_its_subject_and_outlives_the_previous_one(string holder, string file)
    {
        await using SecuredServer server = await StartAsync();
        server.IssueByHand("CN=reports, O=Acme", "reports.pem");
        if (holder == "orders")
            await server.SucceedAsync("app add orders");
        File.Copy(server.PathOf(file), server.PathOf("old.pem"));

        await server.SucceedAsync($"cert renew {holder}");
        Assert.True(await server.AcceptsAsync("old.pem"));
        CommandResult list = await server.SucceedAsync($"cert revoke {holder} --previous --grace 0 --yes", "cert list --json");

        Assert.Equal((false, true), (await server.AcceptsAsync("old.pem"), await server.AcceptsAsync(file)));
        string identity = CertificateFile.TryDescribe(server.PathOf("old.pem"))!.Identity;
        Assert.Equal(
            ["revoked", "current"],
            from row in list.Json.EnumerateArray() where row.GetProperty("identity").ValueEquals(identity) select $"{row.GetProperty("state")}");
    }

    [Fact]
    public async Task A_certificate_in_use_is_not_revoked_by_a_slip()
    {
        await using SecuredServer server = await StartAsync();
        const string Orders = "ensemble/apps/orders/orders.pem";
        server.IssueByHand("CN=orders", "unknown.pem");
        await server.SucceedAsync("app add orders");

        await server.ExpectAsync("cert revoke admin --force --yes", ExitCodes.Conflict, "connected with");
        await server.ExpectAsync("cert revoke orders --yes", ExitCodes.Conflict, "--previous");
        await server.ExpectAsync($"cert revoke --file {Orders} --yes", ExitCodes.Conflict, "--previous");
        await server.ExpectAsync("cert revoke --file unknown.pem --previous --yes", ExitCodes.Conflict, "not the newest");
        await server.ExpectAsync("cert revoke orders --previous --yes", ExitCodes.NotFound, "--file");
        await server.ExpectAsync("cert revoke --file ensemble/member-2/member.pem --yes", ExitCodes.Usage, "member");
        await server.ExpectAsync("cert revoke --file ensemble/ca.pem --yes", ExitCodes.Usage, "authority");

        // A renewal that was interrupted has recorded its certificate, and has left the old file.
        byte[] deployed = await File.ReadAllBytesAsync(server.PathOf(Orders));
        await server.SucceedAsync("cert renew orders");
        await File.WriteAllBytesAsync(server.PathOf(Orders), deployed);
        await server.ExpectAsync("cert revoke orders --previous --yes", ExitCodes.Conflict, "not the newest");

        await server.SucceedAsync("cert revoke --file unknown.pem --yes");
        Assert.Equal((false, true), (await server.AcceptsAsync("unknown.pem"), await server.AcceptsAsync(Orders)));
    }

    [Fact]
    public async Task A_revocation_that_the_ensemble_has_lost_is_reported_and_can_be_repeated()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("cert revoke app --force --yes");
        await using CoordinationClient admin = ClientSettings.CreateClient(ClientSettings.ToOptions(server.Administrator));
        await admin.DeleteAsync(CertificateLedger.RevokedPath / CertificateFile.TryDescribe(server.PathOf("ensemble/app/app.pem"))!.Key);

        await server.ExpectAsync("cert list", ExitCodes.Success, "--again");

        Assert.Empty((await server.SucceedAsync("cert revoke --again", "cert list")).Error);
        Assert.False(await server.AcceptsAsync("ensemble/app/app.pem"));
    }

    [Fact]
    public async Task Members_and_a_lost_administrator_get_certificates_without_a_server()
    {
        await using var tool = new TestTool();
        await tool.SucceedAsync("init");
        await tool.SucceedAsync("init", "other");
        (string member, string admin) = (tool.Directory.Combine("ensemble/member-4/member.pem"), tool.Directory.Combine("ensemble/admin.pem"));
        File.Delete(admin);

        await tool.SucceedAsync("cert", "issue", "member-4", "--host", "ZK4.example,192.0.2.4", "--directory", "ensemble");
        string first = CertificateFile.TryDescribe(member)!.Key;
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(member, UnixFileMode.UserRead);
        await tool.SucceedAsync("cert", "renew", "member-4", "--directory", "ensemble");
        await tool.SucceedAsync("cert", "renew", "admin", "--directory", "ensemble");
        (await tool.RunAsync("cert", "renew", "member-4", "--directory", "ensemble", "--authority", "other/authority"))
            .Expect(ExitCodes.Usage, "another ensemble");

        using var renewed = X509Certificate2.CreateFromPemFile(member);
        Assert.NotEqual(first, KnownCertificate.Of(renewed).Key);
        Assert.Equal(["zk4.example", "192.0.2.4"], CertificateFile.HostsOf(renewed));
        Assert.Equal("x509:CN=admin", CertificateFile.TryDescribe(admin)?.Identity);
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead, File.GetUnixFileMode(member));
    }

    [Fact]
    public async Task A_certificate_is_read_as_DER_and_from_a_bundle_that_PowerShell_saved()
    {
        await using var tool = new TestTool();
        using var authority = new CertificateAuthority("Test");
        string pem = authority.Issue("CN=orders");
        using var certificate = X509Certificate2.CreateFromPem(pem);
        (string der, string bundle) = (tool.Directory.Combine("orders.cer"), tool.Directory.Combine("orders.pem"));

        await File.WriteAllBytesAsync(der, certificate.RawData);
        await File.WriteAllTextAsync(bundle, $"Bag Attributes\n{authority.RootPem}{pem}".ReplaceLineEndings("\r\n"), Encoding.Unicode);

        Assert.All([der, bundle], file => Assert.Equal(KnownCertificate.Of(certificate), CertificateFile.TryDescribe(file)));
    }
}
