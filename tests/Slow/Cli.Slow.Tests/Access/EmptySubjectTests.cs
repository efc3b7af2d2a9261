using Coordination.Cli.Certificates;
using Coordination.Cli.Tests.Applications;

namespace Coordination.Cli.Slow.Tests.Access;

public sealed class EmptySubjectTests
{
    [Fact]
    public async Task No_command_grants_access_to_a_certificate_without_a_subject()
    {
        await using SecuredServer server = await StartAsync();

        foreach (string line in (string[])["app add a --identity", "app add a --share-with", "app add a --keep-access", "cert issue a --full --identity"])
            await server.ExpectAsync($"{line} nameless.pem", ExitCodes.Usage, "commonName");
        await server.ExpectAsync("acl set / x509::r", ExitCodes.Usage, "needs a subject");
        await server.ExpectAsync("create /a --acl x509::r", ExitCodes.Usage, "needs a subject");

        await server.ExpectAsync("ls /apps", ExitCodes.NotFound);
    }

    [Fact]
    public async Task Doctor_finds_the_grants_of_release_0_3_0_and_its_advice_ends_them()
    {
        await using SecuredServer server = await StartAsync();
        server.IssueByHand("CN=shop, O=Acme", "shop.pem");
        await ReleasedTool.RunAsync(server, "app add shop --identity nameless.pem", "app add orders --share-with nameless.pem --keep-access nameless.pem");

        Assert.Equal(["/apps/shop.", "/.", "/apps/orders."], await ReportedAsync());
        await server.ExpectAsync("app add shop --remove-identity x509: --yes", ExitCodes.Usage, "no identity left");
        await server.ExpectAsync("app add shop --identity shop.pem", ExitCodes.Success, "--remove-identity");
        await server.SucceedAsync("ls /apps/shop --tls-cert nameless.pem");
        await server.ExpectAsync("app add shop --remove-identity CN=typo --yes", ExitCodes.NotFound);
        await server.SucceedAsync("app add shop --remove-identity x509: --yes", "app add shop --remove-identity x509:", "ls /apps/shop --tls-cert shop.pem");

        await server.DenyAsync("ls /apps/shop --tls-cert nameless.pem", "create /apps/:services/shop/a --tls-cert nameless.pem");
        Assert.Equal(["/.", "/apps/orders."], await ReportedAsync());

        async Task<IEnumerable<string>> ReportedAsync() =>
            from finding in (await server.RunAsync("doctor --json")).Json.GetProperty("findings").EnumerateArray()
            where finding.GetProperty("check").ValueEquals("empty-subject")
            select $"{finding.GetProperty("message")}".Split(' ')[^1];
    }

    private static async Task<SecuredServer> StartAsync()
    {
        SecuredServer server = await SecuredServer.StartAsync();
        using var authority = CertificateAuthority.Load(server.PathOf("ensemble/authority/clients.pem"));
        PrivateFile.Write(server.PathOf("nameless.pem"), authority.Issue("", "shop.example"));
        return server;
    }
}
