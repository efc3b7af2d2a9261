using System.Text;
using Coordination.Cli.Certificates;
using Coordination.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using static Coordination.Cli.Tests.Applications.SecuredServer;

namespace Coordination.Cli.Tests.Applications;

public sealed class ApplicationTests
{
    [Fact]
    public async Task An_application_can_use_only_its_own_root_and_services()
    {
        await using SecuredServer server = await StartAsync();
        const string Billing = "--tls-cert ensemble/apps/billing/billing.pem";

        Assert.Empty((await server.SucceedAsync("app add orders")).Error);
        await server.SucceedAsync("app add billing --service invoices --max-znodes 2", "config set Password secret --app orders");

        Assert.Equal("secret", (await server.SucceedAsync($"get /config/Password {AsOrders} --app orders")).Output);
        await server.SucceedAsync($"create /apps/:services/invoices/1 {Billing}", $"ls /apps/:services/orders {Billing}", $"create /a {AsBilling}");
        await server.ExpectAsync($"create /b {AsBilling}", ExitCodes.Rejected, "Quota");
        await server.ExpectAsync("create /a --app order", ExitCodes.NotFound, "app list");
        await server.DenyAsync(
            $"get /apps/orders/config/Password {Billing}", $"get /apps/orders/config/Password {AsApp}", $"create /other {Billing}",
            $"create /apps/:services/orders/1 {Billing}", $"create /apps/:services/new {Billing}", $"create /zookeeper/new {Billing}",
            $"rm /zookeeper/quota/apps/billing/zookeeper_limits {Billing}", $"set /apps/:registry/billing x {Billing}", $"app add more {Billing}");
    }

    [Fact]
    public async Task Adding_a_further_application_says_that_it_shares_no_locks()
    {
        const string Notice = "shares no locks, queues or configuration";
        await using SecuredServer server = await StartAsync();

        Assert.DoesNotContain(Notice, (await server.SucceedAsync("app add api")).Output, StringComparison.Ordinal);
        Assert.Contains($"'worker' {Notice}", (await server.SucceedAsync("app add worker")).Output, StringComparison.Ordinal);
        Assert.DoesNotContain(Notice, (await server.SucceedAsync("app add worker --service mail")).Output, StringComparison.Ordinal);
        Assert.DoesNotContain(Notice, (await server.SucceedAsync("app add billing --json")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_settings_work_unchanged_in_another_folder()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add orders");
        Directory.Move(server.PathOf("ensemble/apps/orders"), server.PathOf("deployed"));

        var services = new ServiceCollection();
        services.AddSingleton<IConfiguration>(new ConfigurationBuilder().AddJsonFile(server.PathOf("deployed/appsettings.Production.json")).Build());
        services.AddCoordination();
        await using ServiceProvider provider = services.BuildServiceProvider();
        await provider.GetRequiredService<ICoordinationClient>().CreateAsync("/greeting", "hello"u8.ToArray());

        Assert.Equal("hello", (await server.SucceedAsync("get /apps/orders/greeting")).Output);
    }

    [Fact]
    public async Task Repeating_add_restores_what_is_missing_and_keeps_the_certificate_and_manual_changes()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add orders --service carts", "acl set /apps/orders x509:CN=app:r", "rm /apps/:services/carts");
        (string pem, string settings) =
            (server.PathOf("ensemble/apps/orders/orders.pem"), server.PathOf("ensemble/apps/orders/appsettings.Production.json"));
        string certificate = await File.ReadAllTextAsync(pem);
        await File.WriteAllTextAsync(settings, """{ /* mine */ "coordination": { "SessionTimeout": "00:00:20" }, "List": [1], }""", Encoding.Unicode);

        await server.SucceedAsync("app add orders", $"create /a {AsOrders}", $"get /apps/orders/a {AsApp}", "ls /apps/:services/carts");

        Assert.Equal(certificate, await File.ReadAllTextAsync(pem));
        IConfiguration read = new ConfigurationBuilder().AddJsonFile(settings).Build();
        Assert.Equal(
            ("00:00:20", "1", "/apps/:services"), (read["Coordination:SessionTimeout"], read["List:0"], read["Coordination:SharedServicesPath"]));
    }

    [Fact]
    public async Task A_slip_is_refused_before_anything_changes()
    {
        await using SecuredServer server = await StartAsync();
        await server.Tool.SucceedAsync("init", "other");
        await server.SucceedAsync("create -p /team/orders/part", "app add orders --root /team/orders --service carts --yes", "cert issue ann --full");
        string before = (await server.SucceedAsync("tree / --values")).Output;
        (string Line, int Code, string Message)[] slips =
        [
            ("app add Admin", ExitCodes.Usage, "reserved"),
            ("app add app", ExitCodes.Usage, "reserved"),
            ("app add ca", ExitCodes.Usage, "reserved"),
            ("app add Member-7", ExitCodes.Usage, "reserved"),
            ("app add ../shop", ExitCodes.Usage, "not a valid name"),
            ("app add Orders", ExitCodes.Conflict, "the application 'orders'"),
            ("app add ann", ExitCodes.Conflict, "the person 'ann'"),
            ("cert issue orders --full", ExitCodes.Conflict, "the application 'orders'"),
            ("cert issue bob", ExitCodes.Usage, "--read-only or --full"),
            ("app add shop --identity CN=ann", ExitCodes.Conflict, "the person 'ann'"),
            ("app add shop --identity ensemble/admin.pem", ExitCodes.Conflict, "reserved"),
            ("app add shop --identity /CN=shop", ExitCodes.Usage, "RFC 2253"),
            ("app add shop --service Carts", ExitCodes.Conflict, "belongs to the application 'orders'"),
            ("app add orders-staging --service orders", ExitCodes.Conflict, "one ensemble for each environment"),
            ("app add shop --root /team", ExitCodes.Conflict, "overlaps"),
            ("app add shop --root /team/orders/part", ExitCodes.Conflict, "overlaps"),
            ("app add shop --root /apps/:services", ExitCodes.Usage, "shared"),
            ("app add shop --root /shpo", ExitCodes.NotFound, "does not exist"),
            ("app add orders --root /elsewhere", ExitCodes.Conflict, "already has the root"),
            ("app add shop --directory other", ExitCodes.Usage, "another ensemble"),
            ("app add shop --authority other/authority", ExitCodes.Usage, "another ensemble"),
            ("cert revoke --file other/app/app.pem", ExitCodes.Usage, "another ensemble"),
        ];

        foreach ((string line, int code, string message) in slips)
            await server.ExpectAsync($"{line} --yes", code, message);

        Assert.Equal(before, (await server.SucceedAsync("tree / --values")).Output);
        Assert.Single(Directory.GetDirectories(server.PathOf("ensemble/apps")));
    }

    [Fact]
    public async Task Without_inherited_ACLs_add_is_refused_and_creating_an_exposed_znode_warns()
    {
        await using SecuredServer server = await StartAsync(inheritsAcls: false);

        await server.ExpectAsync("app add orders", ExitCodes.Rejected, "inheritAcls");

        Assert.Empty((await server.SucceedAsync("create /open")).Error);
        Assert.Empty((await server.SucceedAsync("create /closed --acl auth::cdrwa", "create /closed/own --acl auth::cdrwa")).Error);
        await server.SucceedAsync("create /closed/a --acl world:anyone:cdrwa");
        await server.ExpectAsync("create -p /closed/a/b", ExitCodes.Success, "Every client can read and change /closed/a/b");
        await server.ExpectAsync("set /closed/a/c 1 --create", ExitCodes.Success, "Every client");
        await server.SucceedAsync("export /open --output open.json");
        await server.ExpectAsync("import open.json --to /closed/a/d", ExitCodes.Success, "Every client");
    }

    [Fact]
    public async Task Closing_a_root_that_was_used_needs_confirmation_and_keeps_the_named_clients()
    {
        await using SecuredServer server = await StartAsync();
        server.IssueByHand("CN=reports, O=Acme", "reports.pem");
        server.IssueByHand("CN=missed", "missed.pem");
        await server.SucceedAsync("create /apps");
        await server.ExpectAsync("app add orders --yes", ExitCodes.Conflict, "did not create it");
        await server.SucceedAsync("rm /apps");

        await server.ExpectAsync("app add orders", ExitCodes.Declined, "--keep-access");
        await server.SucceedAsync("create /data --tls-cert missed.pem");
        await server.ExpectAsync("cert issue ann --read-only", ExitCodes.Declined, "/data");
        await server.ExpectAsync("app add orders --keep-access reports.pem --yes", ExitCodes.Success, "loses access");

        await server.SucceedAsync("set /data 1 --tls-cert reports.pem", $"set /data 2 {AsApp}");
        await server.DenyAsync("get /data --tls-cert missed.pem", "ls /apps/orders --tls-cert reports.pem");
        await server.SucceedAsync("app add orders --keep-access CN=missed", "get /data --tls-cert missed.pem");
    }

    [Fact]
    public async Task Adoption_lists_who_loses_access_and_resets_only_creator_ACLs()
    {
        await using SecuredServer server = await StartAsync();
        const string OldValues = "/shop/:config-history/%2Fconfig/1/0";
        server.IssueByHand("CN=shop, O=Acme", "shop.pem");
        await server.SucceedAsync(
            "cert issue ann --read-only", "create /shop", $"create /shop/locks --acl auth::cdrwa {AsApp}", "create /shop/secret --acl auth::cdrwa",
            $"create -p {OldValues}", $"acl set {OldValues} x509:CN=app:cdrwa");

        await server.ExpectAsync("app add shop --root /shop", ExitCodes.Declined, "These lose access: x509:CN=app.");
        await server.ExpectAsync("app add shop --root /shop --identity CN=shop,O=Acme --yes", ExitCodes.Success, "--reset-acls");
        await server.DenyAsync($"ls /shop/locks {AsAnn}", $"ls /shop {AsApp}");
        await server.ExpectAsync("app add shop --reset-acls --yes", ExitCodes.Success, "These lose access: x509:CN=app.");

        await server.SucceedAsync($"ls /shop/locks {AsAnn}", "create /locks/a --app shop --tls-cert shop.pem");
        await server.DenyAsync($"get /shop/secret {AsAnn}", $"get {OldValues} {AsAnn}", $"ls /shop/locks {AsApp}");
        Assert.False(File.Exists(server.PathOf("ensemble/apps/shop/shop.pem")));
    }

    [Theory]
    [InlineData("config set Password changed")]
    [InlineData("config rm Password")]
    public async Task Adoption_moves_the_configuration_history_into_the_root(string change)
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("config set Password secret --root /shop/config", $"{change} --root /shop/config");

        // Release 0.2.0 kept this history under /.
        await server.SucceedAsync(
            "export /shop/:config-history/%2Fconfig --output history.json", "rm -r /shop/:config-history --yes",
            "import history.json --to /:config-history/%2Fshop%2Fconfig");
        Assert.Contains((await server.SucceedAsync("find /:config-history --name *")).Lines, IsOldValue);

        await server.SucceedAsync("app add shop --root /shop --yes");

        Assert.DoesNotContain((await server.SucceedAsync("find /:config-history --name *")).Lines, IsOldValue);

        // The import gave the revisions new zxids, so the rollback needs --force.
        await server.SucceedAsync("config rollback 1 --force --context ensemble/apps/shop/context.json");
        Assert.Equal("secret", (await server.SucceedAsync("get /shop/config/Password")).Output);

        static bool IsOldValue(string path) => path.Split('/') is ["", ":config-history", _, _, _];
    }

    [Fact]
    public async Task A_removed_application_keeps_its_data_and_adding_it_again_revives_no_certificate()
    {
        await using SecuredServer server = await StartAsync();
        server.IssueByHand("CN=orders", "unknown.pem");
        await server.SucceedAsync("app add orders --max-znodes 9", $"create /data kept --acl auth::cdrwa {AsOrders}");
        File.Copy(server.PathOf("ensemble/apps/orders/orders.pem"), server.PathOf("old.pem"));

        await server.SucceedAsync("app remove orders --yes");
        await server.DenyAsync("get /apps/orders/data --tls-cert unknown.pem");
        server.Tool.WithInput("y\ny\n").IsTerminal = true;
        await server.ExpectAsync("app add orders", ExitCodes.Success, "Reset them?");
        server.Tool.IsTerminal = false;

        Assert.Equal("kept", (await server.SucceedAsync($"get /data {AsOrders}")).Output);
        Assert.False(await server.AcceptsAsync("old.pem"));
        await server.DenyAsync("get /apps/orders/data --tls-cert unknown.pem");
        Assert.Equal([":registry", ":services"], (await server.SucceedAsync("app remove orders --delete-data --yes", "ls /apps")).Lines);
        Assert.Equal(0, (await server.SucceedAsync("quota list --json")).Json.GetArrayLength());
    }

    [Fact]
    public async Task A_key_from_another_authority_is_never_overwritten()
    {
        await using SecuredServer server = await StartAsync();
        await server.Tool.SucceedAsync("init", "other");
        await server.SucceedAsync("app add shop --identity CN=shop");
        using var authority = CertificateAuthority.Load(server.PathOf("other/authority/clients.pem"));
        (string file, string pem) = (server.PathOf("ensemble/apps/shop/shop.pem"), authority.Issue("CN=shop"));
        await File.WriteAllTextAsync(file, pem);

        await server.SucceedAsync("app add shop --service carts");
        await server.ExpectAsync("cert renew shop", ExitCodes.Conflict, "another authority");

        Assert.Equal(pem, await File.ReadAllTextAsync(file));
    }

    [Fact]
    public async Task Forgetting_the_existing_root_needs_confirmation()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add orders", "create /billing");

        await server.ExpectAsync("app add billing", ExitCodes.Declined, "--root /billing");

        await server.SucceedAsync("app add billing --yes", "app add billing");
    }

    [Fact]
    public async Task Removal_notices_a_registered_instance_and_names_the_clients_that_keep_access()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add orders --share-with CN=app", "cert issue ann --full", $"create /apps/orders/data {AsApp}");
        await using CoordinationClient instance = ClientSettings.CreateClient(ClientSettings.ToOptions(server.Administrator));
        await instance.CreateAsync("/apps/:services/orders/1", default, new() { Kind = CreateKind.Ephemeral });

        await server.ExpectAsync("app remove orders --delete-data --yes", ExitCodes.Conflict, "is running");
        await server.ExpectAsync("app remove orders --yes", ExitCodes.Success, "/apps/orders still admits x509:CN=app.");
    }
}
