using System.Text;
using Coordination.Cli.Certificates;
using Coordination.Cli.Tests.Applications;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Slow.Tests.Access;

public sealed class EmptySubjectTests
{
    private const string Stub = "CN=stub";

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
    public async Task Doctor_finds_stored_grants_to_an_empty_subject_and_its_advice_ends_them()
    {
        await using SecuredServer server = await StartAsync();
        server.IssueByHand("CN=shop, O=Acme", "shop.pem");
        await server.SucceedAsync($"app add shop --identity {Stub}", $"app add orders --share-with {Stub} --keep-access {Stub}");
        await using (var administrator = CoordinationClient.Create(
            server.Administrator.Server!,
            options => options.Tls = new() { Enabled = true, AuthoritiesFile = server.Administrator.TlsCa, CertificateFile = server.Administrator.TlsCert }))
        {
            await EraseStubAsync(administrator, "/");
        }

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

    /// <summary>Turns the stub's grants into those that release 0.3.0 stored for a certificate without a subject.</summary>
    private static async Task EraseStubAsync(CoordinationClient client, ZnodePath path)
    {
        string text = Encoding.UTF8.GetString((await client.TryGetAsync(path, Cancellation))!.Data.Span);
        if (text.Contains(Stub, StringComparison.Ordinal))
            await client.CreateOrSetAsync(path, text.Replace(Stub, "", StringComparison.Ordinal), Cancellation);
        IReadOnlyList<Acl> acl = (await client.GetAclAsync(path, Cancellation)).Entries;
        if (acl.Any(static entry => entry.Id == Stub))
            await client.SetAclAsync(path, [.. acl.Select(static entry => entry.Id == Stub ? entry with { Id = "" } : entry)], cancellationToken: Cancellation);
        foreach (string child in (await client.GetChildrenAsync(path, Cancellation)).Names)
            await EraseStubAsync(client, path / child);
    }

    private static async Task<SecuredServer> StartAsync()
    {
        SecuredServer server = await SecuredServer.StartAsync();
        using var authority = CertificateAuthority.Load(server.PathOf("ensemble/authority/clients.pem"));
        PrivateFile.Write(server.PathOf("nameless.pem"), authority.Issue("", "shop.example"));
        return server;
    }
}
