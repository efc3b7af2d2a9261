using Coordination.Cli.Tests.Applications;
using Coordination.Testing;
using static Coordination.Cli.Tests.Applications.SecuredServer;

namespace Coordination.Cli.Slow.Tests.Access;

public sealed class PeopleTests
{
    private const string Ann = "--tls-cert ensemble/people/ann/ann.pem";

    [Fact]
    [Trait("Category", "Gate")]
    public async Task A_confined_person_works_in_one_application_and_sees_no_other()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add orders", "app add billing", "config set Password secret --app orders");

        Assert.Empty((await server.SucceedAsync("cert issue ann --full --app billing")).Error);
        await server.SucceedAsync("app add shop", "app add orders", "cert issue cem --full", "cert renew ann");

        await server.DenyAsync($"get /apps/orders/config/Password {Ann}", $"ls /apps/shop {Ann}", $"ls / {Ann}", $"app list {Ann}");
        await server.SucceedAsync($"config set Vat 21 {AsAnn}", $"config history {AsAnn}", $"services {AsAnn}", $"jobs {AsAnn}");
        Assert.Equal("21", (await server.SucceedAsync($"config get Vat --app billing {AsAnn}")).Output);
        Assert.Contains("full (billing)", (await server.SucceedAsync("cert list")).Output, StringComparison.Ordinal);
        await server.ExpectAsync("cert issue bob --full --app biling", ExitCodes.NotFound, "app list");

        await server.ExpectAsync("app remove billing --yes", ExitCodes.Success, "also removes 'ann'");
        Assert.False(await server.AcceptsAsync("ensemble/people/ann/ann.pem"));
        Assert.DoesNotContain("ann", (await server.SucceedAsync("app add billing --yes", "acl /apps/billing")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Issuing_a_name_again_replaces_its_access()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add orders", "app add billing", "cert issue ann --full");
        await server.SucceedAsync($"create /apps/orders/own --acl auth::cdrwa {Ann}", $"create /apps/billing/own --acl auth::cdrwa {Ann}");

        await server.SucceedAsync("cert issue ann --read-only --app billing --yes");
        await server.DenyAsync($"get /apps/orders/own {Ann}", $"ls /apps/orders {Ann}", $"cert list {Ann}", $"set /own 1 {AsAnn}");
        await server.SucceedAsync($"get /own {AsAnn}");

        server.Tool.Variables["COORDINATION_APP"] = "orders";
        await server.SucceedAsync("cert issue ann --full --yes");
        server.Tool.Variables.Remove("COORDINATION_APP");
        await server.SucceedAsync($"create /a {AsAnn}", "get /apps/orders/a");
        await server.DenyAsync($"ls /apps/billing {Ann}");

        await server.SucceedAsync("cert issue ann --read-only --yes", $"get /a {AsAnn}");
        await server.DenyAsync($"ls /apps/billing {Ann}", $"set /a 1 {AsAnn}");
        await server.ExpectAsync("cert issue ann --read-only --authority typo", ExitCodes.Usage, "does not exist");
        await server.SucceedAsync("cert revoke ann --yes", "cert issue ann --full", $"ls /apps/billing {AsAnn}");
    }

    [Fact]
    public async Task A_person_stays_confined_while_the_latest_release_changes_the_applications_and_people()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add billing", "cert issue ann --full --app billing");

        await RunReleasedAsync(server, "app add orders", "cert issue cem --full", "app add billing");

        await server.DenyAsync($"ls /apps/orders {Ann}");
        await server.SucceedAsync("app add shop", $"create /a {AsAnn}");

        await server.DenyAsync($"ls /apps/shop {Ann}", $"ls / {Ann}");
        Assert.DoesNotContain("ann", (await server.SucceedAsync("cert revoke ann --yes", "acl /apps/billing")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_latest_release_gives_an_editor_no_more_access_and_its_grants_reach_the_root_with_the_next_command()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add orders", "cert issue sam --config --app orders");

        // Adding a confined person rewrites the list that has the editor.
        await RunReleasedAsync(server, "cert issue ann --full --app orders", "app add orders", "app add shop", "cert renew sam", "cert list");

        await server.DenyAsync($"ls / {AsSam}", $"ls /apps/shop {Sam}");
        await server.SucceedAsync("app add orders", $"config set Key 1 {AsSam}", $"config set Key 2 {AsAnn}", $"ls /:config-status/%2Fconfig {AsAnn}");
        await server.DenyAsync($"ls / {AsSam}");

        await RunReleasedAsync(server, "cert revoke sam --yes");
        Assert.False(await server.AcceptsAsync("ensemble/people/sam/sam.pem"));
        Assert.Equal(["world:anyone:cdrwa"], (await server.SucceedAsync("app add orders", "acl /config --app orders")).Lines);
    }

    [Fact]
    public async Task A_person_from_another_authority_cannot_take_or_keep_an_identity_that_is_not_theirs()
    {
        await using SecuredServer server = await StartAsync();
        server.IssueByHand("CN=Ann Lee, O=Acme", "old.pem");
        server.IssueByHand("CN=ann", "new.pem");
        await server.SucceedAsync("app add orders", "cert issue ann --full --identity old.pem", "ls /apps/orders --tls-cert old.pem");

        foreach (string taken in (string[])["CN=admin", "CN=orders", "old.pem"])
            await server.ExpectAsync($"cert issue bob --read-only --identity {taken}", ExitCodes.Conflict);
        await server.ExpectAsync("cert renew ann", ExitCodes.NotFound, "issues no certificate");
        await server.SucceedAsync("cert issue ann --full --identity new.pem --yes", "cert issue ann --read-only --yes");

        await server.SucceedAsync("ls /apps/orders --tls-cert new.pem");
        await server.DenyAsync("ls /apps/orders --tls-cert old.pem", "create /apps/orders/a --tls-cert new.pem");
        Assert.False(File.Exists(server.PathOf("ensemble/people/ann/ann.pem")));
        Assert.Contains("x509:CN=ann", (await server.SucceedAsync("cert list")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_ignored_option_warns_or_is_refused_if_that_widens_access()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add orders");

        foreach (string line in (string[])["cert issue member-4 --host 127.0.0.1", "cert renew admin", "backup b", "restore b --data-dir d"])
            await server.ExpectAsync($"{line} --app orders", ExitCodes.Usage, "--app does not limit");
        foreach (string line in (string[])["status", "app list", "app add shop", "cert list", "cert renew orders"])
            await server.ExpectAsync($"{line} --app orders", ExitCodes.Success, "--app does not limit");
        string[] ignored = ["cert revoke --again --force", "cert issue member-4 --host 127.0.0.1 --keep-access CN=a", "ls / --auth digest"];
        foreach (string line in ignored.Append($"ls / --admin {server.Administrator.Server}"))
            await server.ExpectAsync(line, ExitCodes.Success, "has no effect");
        await server.ExpectAsync($"cert issue ann --full --context production -s {server.Administrator.Server}/apps/orders", ExitCodes.Usage, "chroot");

        Assert.Empty((await server.SucceedAsync("ls / --app orders")).Error);
        server.Tool.Variables["COORDINATION_APP"] = "orders";
        Assert.Empty((await server.SucceedAsync("cert list")).Error);
        await server.ExpectAsync("cert renew shop", ExitCodes.Success, "COORDINATION_APP does not limit");
        server.Tool.Variables["COORDINATION_TLS"] = "false";
        await server.ExpectAsync("ls / --tls-ca ensemble/ca.pem", ExitCodes.Usage, "would not be encrypted");
    }

    private static async Task RunReleasedAsync(SecuredServer server, params string[] lines)
    {
        foreach (string line in lines)
        {
            await ProcessRunner.CheckAsync(
                ReleasedBuild.Tool, [.. line.Split(' '), "--context", "ensemble/context.json"],
                new() { WorkingDirectory = server.Tool.Directory.Path }, Cancellation);
        }
    }
}
