using System.Reactive.Linq;
using System.Text.RegularExpressions;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>Follows docs/production.md with real processes.</summary>
[Collection(nameof(Exclusive))]
public sealed class ProductionTests : IAsyncDisposable
{
    private const string BillingCertificate = "ensemble/apps/billing/billing.pem";

    /// <summary>Prints the number of registered instances of orders, and then each call that is not denied.</summary>
    private const string Kazoo = """
        import sys
        from kazoo.client import KazooClient
        from kazoo.exceptions import NoAuthError
        from kazoo.security import OPEN_ACL_UNSAFE
        hosts, ca, certificate, *paths = sys.argv[1:]
        zk = KazooClient(hosts, timeout=40, use_ssl=True, ca=ca, certfile=certificate, keyfile=certificate)
        zk.start(120)
        print(len(zk.get_children("/apps/:services/orders")))
        for path in paths:
            for name, *arguments in [("get", path), ("get_children", path), ("get_acls", path), ("set", path, b"x"), ("delete", path),
                                     ("create", path + "/x"), ("set_acls", path, OPEN_ACL_UNSAFE)]:
                try:
                    print(name, path, getattr(zk, name)(*arguments))
                except NoAuthError:
                    pass
        zk.stop()
        """;

    private readonly HashSet<int> _withoutInheritance = [];
    private readonly ProductionEnsemble _production;

    public ProductionTests() =>
        _production = new() { MemberArguments = id => _withoutInheritance.Contains(id) ? ["-Dcoordination.inheritAcls=false"] : [] };

    public ValueTask DisposeAsync() => _production.DisposeAsync();

    [Fact]
    [Trait("Category", "Safety")]
    public async Task Two_applications_use_every_recipe_and_share_only_their_service_addresses()
    {
        Peers.Require(Peer.Kazoo);
        (ProductionApplication orders, ProductionApplication billing) = await _production.StartAsync();
        Assert.Equal("19", await orders.GetAsync("/vat"));
        await _production.FollowAsync("Check the result");
        Assert.Equal(("21", "7"), (await orders.GetAsync("/vat"), await billing.GetAsync("/vat")));
        string locks = await _production.FollowAsync("Give people access");
        Assert.Contains("/apps/orders/locks/ledger", locks, StringComparison.Ordinal);
        Assert.Contains("/apps/billing/locks/ledger", locks, StringComparison.Ordinal);
        await orders.GetAsync("/protect/cookie");
        await orders.GetAsync("/remove/product");
        await _production.SucceedAsync("quota", "set", "/apps/billing", "--count", "10000");

        await using CoordinationClient administrator = _production.Connect();
        List<ZnodePath> paths = await LastingZnodesAsync(administrator, "/apps/orders");
        Assert.All(
            (string[])["/config/Prices/Vat", "/:config-history/", "/:config-status/", "/locks/ledger/", "/data-protection/keys/", "/cleanup/state"],
            part => Assert.Contains(paths, path => path.Value.Contains(part, StringComparison.Ordinal)));
        await AssertSdkIsDeniedAsync(paths);
        await AssertToolIsDeniedAsync();
        string[] files = [_production.Directory.Combine("ensemble/ca.pem"), _production.Directory.Combine(BillingCertificate)];
        string[] kazoo = ["-c", Kazoo, _production.ConnectionString, .. files, .. paths.Select(static path => path.Value)];
        Assert.Equal("1\n", await ProcessRunner.CheckAsync(Peers.Python, kazoo, cancellationToken: Cancellation));

        Assert.Equal(("1", "1"), (await orders.GetAsync("/recipes"), await billing.GetAsync("/recipes")));
        Assert.Equal("billing", await orders.GetAsync("/call/billing"));
        Assert.False(Regex.IsMatch(orders.Process.Output, "(warn|fail): Coordination", RegexOptions.ExplicitCapture, Hang.Limit), orders.Process.Output);
    }

    [Fact]
    public async Task A_certificate_is_renewed_and_the_old_one_revoked_under_load_without_a_failed_request()
    {
        (ProductionApplication orders, _) = await _production.StartAsync();
        string session = await orders.GetAsync("/session");
        File.Copy(_production.Directory.Combine("secrets/orders/orders.pem"), _production.Directory.Combine("old.pem"));
        await using CoordinationClient old = _production.Connect("old.pem");
        Assert.NotNull(await old.TryGetAsync("/apps/orders/config/Prices/Vat", Cancellation));

        await using (var payments = new Payments(orders))
        {
            await payments.ProgressAsync();
            await _production.FollowAsync("Renew a certificate");

            // The page's command would wait two minutes for the client that keeps the old certificate.
            await _production.SucceedAsync("cert", "revoke", "orders", "--previous", "--yes", "--grace", "10s");
            await old.SessionChanges.FirstAsync(static change => change.State != SessionState.Connected).Timeout(Hang.Limit);
            await payments.ProgressAsync();
        }

        Assert.Equal((session, "Healthy"), (await orders.GetAsync("/session"), await orders.GetAsync("/health")));
        foreach (int member in (int[])[1, 2, 3])
            await _production.RestartMemberAsync(member);
        ProcessResult revoked = await _production.RunAsync("get", "/apps/orders/config/Prices/Vat", "--tls-cert", "old.pem");
        Assert.True(revoked.ExitCode is ExitCodes.CannotConnect or ExitCodes.AccessDenied, revoked.Everything);
        await orders.WaitForAsync("/health", "Healthy");
        Assert.Equal("1", await orders.GetAsync("/recipes"));
    }

    [Fact]
    public async Task An_ensemble_without_inherited_ACLs_adopts_applications_while_its_application_keeps_its_session()
    {
        _withoutInheritance.UnionWith([1, 2, 3]);
        _production.Tool = ReleasedBuild.Tool;
        await _production.FollowAsync("Start the ensemble");
        await _production.SucceedAsync("config", "set", "Prices:Vat", "7");
        await _production.SucceedAsync("create", "-p", "/data-protection/keys");
        await _production.SucceedAsync("acl", "set", "/data-protection/keys", "x509:CN=app:cdrwa", "auth::cdrwa");
        await _production.PublishAsync("shop");
        File.Copy(_production.Directory.Combine("ensemble/app/appsettings.json"), _production.Directory.Combine("shop/appsettings.Production.json"));
        ProductionApplication shop = await _production.StartApplicationAsync("shop");
        string session = await shop.GetAsync("/session");

        _production.Tool = ProductionEnsemble.CurrentTool;
        foreach (int member in (int[])[1, 2, 3])
        {
            ProcessResult early = await _production.RunAsync("app", "add", "orders", "--yes");
            Assert.True(early.ExitCode != 0 && early.Error.Contains("inheritAcls", StringComparison.Ordinal), early.Everything);
            _withoutInheritance.Remove(member);
            await _production.RestartMemberAsync(member);
        }

        await shop.WaitForAsync("/health", "Healthy");
        await using (var payments = new Payments(shop))
        {
            await _production.SucceedAsync("app", "add", "orders", "--yes");
            await _production.SucceedAsync("config", "set", "Prices:Vat", "19", "--app", "orders");
            await payments.ProgressAsync();
        }

        Assert.Equal((session, "7", "1"), (await shop.GetAsync("/session"), await shop.GetAsync("/vat"), await shop.GetAsync("/recipes")));
        await AssertDeniedAsync("get /config/Prices/Vat --tls-cert ensemble/apps/orders/orders.pem");
        await AssertDeniedAsync("get /apps/orders/config/Prices/Vat --tls-cert ensemble/app/app.pem");

        _withoutInheritance.Add(1);
        await _production.RestartMemberAsync(1);
        ProcessResult rolledBack = await _production.RunAsync("doctor", "--strict");
        Assert.Equal(ExitCodes.CheckFailed, rolledBack.ExitCode);
        Assert.Contains("/apps/orders/config", rolledBack.Output, StringComparison.Ordinal);
    }

    /// <summary>Lists a subtree without the locks of jobs, which come and go.</summary>
    private static async Task<List<ZnodePath>> LastingZnodesAsync(CoordinationClient client, ZnodePath root)
    {
        List<ZnodePath> paths = [root];
        foreach (string child in (await client.GetChildrenAsync(root, Cancellation)).Names.Where(static name => name != "running"))
            paths.AddRange(await LastingZnodesAsync(client, root / child));
        return paths;
    }

    private static Task<AccessDeniedException> DeniedAsync(Func<Task> call) => Assert.ThrowsAsync<AccessDeniedException>(call);

    private async Task AssertSdkIsDeniedAsync(List<ZnodePath> paths)
    {
        await using CoordinationClient billing = _production.Connect(BillingCertificate);
        foreach (ZnodePath path in paths)
        {
            await DeniedAsync(async () => await billing.TryGetAsync(path, Cancellation));
            await DeniedAsync(async () => await billing.ExistsAsync(path, Cancellation));
            await DeniedAsync(async () => await billing.GetChildrenAsync(path, Cancellation));
        }

        ZnodePath service = "/apps/:services/orders";
        ZnodePath instance = service / Assert.Single((await billing.GetChildrenAsync(service, Cancellation)).Names);
        Assert.NotNull(await billing.TryGetAsync(instance, Cancellation));
        foreach (ZnodePath path in (ZnodePath[])[.. paths, service, instance, "/apps", "/zookeeper/quota/apps/billing/zookeeper_limits"])
        {
            await DeniedAsync(async () => await billing.SetAsync(path, "x"u8.ToArray(), cancellationToken: Cancellation));
            await DeniedAsync(async () => await billing.SetAclAsync(path, Acl.Open, cancellationToken: Cancellation));
            await DeniedAsync(async () => await billing.CreateAsync(path / "x", cancellationToken: Cancellation));
            await DeniedAsync(async () => await billing.DeleteAsync(path, cancellationToken: Cancellation));
        }

        foreach (ZnodePath path in (ZnodePath[])["/x", "/zookeeper/x", "/apps/:services/x", "/apps/:registry/x"])
            await DeniedAsync(async () => await billing.CreateAsync(path, cancellationToken: Cancellation));
    }

    private async Task AssertToolIsDeniedAsync()
    {
        await AssertDeniedAsync($"config get --root /apps/orders/config --tls-cert {BillingCertificate}");
        await AssertDeniedAsync($"config set Prices:Vat 1 --app orders --tls-cert {BillingCertificate}");
        await AssertDeniedAsync($"rm --recursive --yes /apps/orders/locks --tls-cert {BillingCertificate}");
        await AssertDeniedAsync("config set Prices:Vat 1 --app orders --context ensemble/people/support/context.json");
    }

    private async Task AssertDeniedAsync(string command)
    {
        ProcessResult result = await _production.RunAsync(command.Split(' '));
        Assert.True(result.ExitCode == ExitCodes.AccessDenied, $"{command}: {result.Everything}");
    }
}
