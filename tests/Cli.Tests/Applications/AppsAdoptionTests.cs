using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using static Coordination.Cli.Tests.Applications.SecuredServer;

namespace Coordination.Cli.Tests.Applications;

public sealed class AppsAdoptionTests
{
    private const string Add = "app add orders --identity orders.pem";
    private const string Orders = "--tls-cert orders.pem";
    private const string Billing = "--tls-cert billing.pem";

    [Theory]
    [InlineData(DefaultAccess.Everyone)]
    [InlineData(DefaultAccess.Creator)]
    public async Task An_application_that_started_early_keeps_its_data_locks_and_service_and_gains_nothing(DefaultAccess access)
    {
        await using SecuredServer server = await StartAsync();
        await using (CoordinationClient early = Start(server, "orders", access))
        {
            await early.CreateAsync("/data", "kept"u8.ToArray());
            await using IDistributedLockHandle held = await early.CreateLock("/lock").AcquireAsync();
            await using IServiceRegistration registration = await RegisterAsync(early, "orders");
            await server.SucceedAsync($"create /apps/:services/orders/static listed {Orders}");

            await server.ExpectAsync($"{Add} --yes", ExitCodes.Conflict, "--adopt-apps");
            await server.ExpectAsync("cert issue ann --full --yes", ExitCodes.Conflict, "--adopt-apps");
            await server.ExpectAsync($"{Add} --adopt-apps", ExitCodes.Declined, "This adopts /apps");
            await server.ExpectAsync($"{Add} --adopt-apps --yes", ExitCodes.Success, "register again");

            Assert.True(await held.ConfirmAsync());
            Assert.Equal("kept", (await server.SucceedAsync($"get /apps/orders/data {Orders}")).Output);
            Assert.Equal("listed", (await server.SucceedAsync($"get /apps/:services/orders/static {Orders}")).Output);
            await server.SucceedAsync($"rm /apps/:services/orders/static {Orders}");
            await WaitForInstanceAsync(early, "orders");
        }

        await server.SucceedAsync("app add billing");
        await server.DenyAsync(
            $"ls /apps {Orders}", $"create /apps/more {Orders}", $"rm /apps/billing {Orders}", $"create /apps/:services/more {Orders}",
            $"rm /apps/:services/billing {Orders}", $"get /apps/orders/data {AsApp}", $"create /apps/:services/orders/2 {AsApp}");
        await DeleteEmptyContainersAsync(server);
        await server.SucceedAsync($"create /apps/:services/orders/2 {Orders}");
    }

    [Fact]
    public async Task A_second_early_application_is_named_and_has_its_data_and_service_once_it_is_added()
    {
        await using SecuredServer server = await StartAsync();
        server.IssueByHand("CN=orders", "orders.pem");
        await using (CoordinationClient early = Start(server, "billing", DefaultAccess.Everyone))
        {
            await early.CreateAsync("/data", "kept"u8.ToArray());
            await using IServiceRegistration registration = await RegisterAsync(early, "billing");

            await server.ExpectAsync($"{Add} --adopt-apps --yes", ExitCodes.Success, "lose access to /apps/billing,");
            await server.DenyAsync($"get /apps/billing/data {Orders}", $"create /apps/:services/billing/2 {Orders}");
            await server.SucceedAsync("app add billing --identity billing.pem --yes");

            Assert.Equal("kept", (await server.SucceedAsync($"get /apps/billing/data {Billing}")).Output);
            await WaitForInstanceAsync(early, "billing");
        }

        await DeleteEmptyContainersAsync(server);
        await server.SucceedAsync($"create /apps/:services/billing/2 {Billing}");
    }

    [Fact]
    public async Task The_protected_data_of_another_program_gains_and_loses_no_client()
    {
        await using SecuredServer server = await StartAsync();
        server.IssueByHand("CN=billing", "billing.pem");
        await server.SucceedAsync(
            $"create /apps --acl auth::cdrwa {Billing}", $"create -p /apps/ledger/key secret {Billing}", $"create /apps/:services {Billing}",
            $"create /apps/:services/orders --acl auth::cdrwa {Billing}");

        await server.ExpectAsync("app add orders --adopt-apps --yes", ExitCodes.Success, "no longer register the service 'orders': x509:CN=billing.");
        await server.SucceedAsync("app add shop", "app remove shop --yes", "cert issue ann --read-only", $"ls /apps/shop {AsAnn}");

        Assert.Equal("secret", (await server.SucceedAsync($"get /apps/ledger/key {Billing}")).Output);
        await server.DenyAsync($"get /apps/ledger/key {AsAnn}", $"rm /apps/orders {Billing}", $"create /apps/:services/orders/1 {Billing}");
    }

    [Fact]
    public async Task The_flag_changes_nothing_on_a_new_ensemble_or_in_a_repeated_command()
    {
        await using SecuredServer server = await StartAsync();
        Assert.Empty((await server.SucceedAsync("app add orders --adopt-apps")).Error);
        await server.SucceedAsync("acl set /apps x509:CN=admin:cdrwa x509:CN=app:r", "create /apps/:services/orders/1");
        string instance = (await server.SucceedAsync("stat /apps/:services/orders/1 --json")).Output;

        Assert.Empty((await server.SucceedAsync("app add orders --adopt-apps")).Error);

        Assert.Equal(instance, (await server.SucceedAsync($"ls /apps {AsApp}", "stat /apps/:services/orders/1 --json")).Output);
    }

    [Fact]
    public async Task A_service_that_the_administrator_made_keeps_its_instances_and_writers_without_a_question()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add orders", "create /apps/:services/billing --acl world:anyone:r,x509:CN=old:cdrw");
        await using CoordinationClient old = Start(server, "old", DefaultAccess.Everyone);
        await old.SharedServices!.Client.CreateAsync("/apps/:services/billing/1", default, new() { Kind = CreateKind.Ephemeral });
        string instance = (await server.SucceedAsync("stat /apps/:services/billing/1 --json")).Output;

        await server.SucceedAsync("app add billing");

        Assert.Equal(instance, (await server.SucceedAsync("stat /apps/:services/billing/1 --json")).Output);
        await server.SucceedAsync("create /apps/:services/billing/2 --tls-cert old.pem");
    }

    private static CoordinationClient Start(SecuredServer server, string name, DefaultAccess access)
    {
        server.IssueByHand($"CN={name}", $"{name}.pem");
        return TestClient.Create($"{server.Administrator.Server}/apps/{name}", options =>
        {
            options.Tls = new() { Enabled = true, AuthoritiesFile = server.Administrator.TlsCa, CertificateFile = server.PathOf($"{name}.pem") };
            (options.DefaultAccess, options.SharedServicesPath) = (access, ApplicationRegistry.ServicesPath.Value);
        });
    }

    private static async Task<IServiceRegistration> RegisterAsync(CoordinationClient client, string service)
    {
        IServiceRegistration registration = client.RegisterService(new() { Name = service, Id = "1" });
        await WaitForInstanceAsync(client, service);
        return registration;
    }

    private static async Task WaitForInstanceAsync(CoordinationClient client, string service) => await client.SharedServices!.Client
        .Observe(ApplicationRegistry.ServicesPath / service / "1").FirstAsync(static view => view.Current is not null).ToTask().WaitAsync(Hang.Limit);

    /// <summary>The server deletes containers in the order of their creation, so a new one shows when it has finished.</summary>
    private static async Task DeleteEmptyContainersAsync(SecuredServer server)
    {
        await server.SucceedAsync("create /marker --container", "create /marker/child", "rm /marker/child");
        using var limit = new CancellationTokenSource(Hang.Limit);
        do
        {
            limit.Token.ThrowIfCancellationRequested();
            server.Clock!.Advance(TimeSpan.FromMinutes(1));
        }
        while ((await server.RunAsync("stat /marker")).ExitCode != ExitCodes.NotFound);
    }
}
