using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Dashboard.Tests;

public sealed class ViewTests
{
    private static readonly Acl ForeignAcl = new(Permissions.All, "digest", "admin:x1nq8J5GOJVPY6zgzhtTtA9izLc=");

    [Fact]
    public async Task A_lock_shows_its_holder_and_waiters_and_updates_after_a_release()
    {
        await using Site site = await Site.StartAsync();
        await using IDistributedLockHandle handle = await site.Client.CreateLock("/locks/stock", new() { Identity = "first" }).AcquireAsync();
        await site.QueueAsync("/locks/stock", "second");

        JsonNode held = (await site.ViewAsync("locks"))["list"]!["items"]![0]!;
        long token = handle.FencingToken;
        await handle.DisposeAsync();

        Assert.Equal("first", (string?)held["holders"]![0]!["identity"]);
        Assert.Equal($"{token}", (string?)held["holders"]![0]!["token"]);
        Assert.Equal("second", (string?)held["waiters"]![0]!["identity"]);
        await site.ViewAsync("locks?path=/locks/stock", static data =>
            Site.Column(data["list"], "identity").SequenceEqual(["second"]) && Site.Column(data["list"], "isHolder").Single() == "true");
    }

    [Fact]
    public async Task Locks_and_elections_are_recognized_by_their_znode_layout_at_any_path()
    {
        await using Site site = await Site.StartAsync();
        await site.QueueKazooAsync("/app/locks", "python");
        await site.QueueAsync("/app/rw", "reader", "__READ__");
        await site.QueueAsync("/app/pool/leases", "holder", "lease-");
        await site.QueueAsync("/app/pool/locks", "waiter");
        await site.CreateAsync($"/py/locks/{Guid.NewGuid():N}", "holder", CreateKind.Ephemeral);
        await site.QueueKazooAsync("/py/locks-__lock__", "waiter");
        await site.QueueAsync("/app/latch", "leader", "latch-");
        await site.QueueKazooAsync("/leaders/python", "leader");

        JsonNode? locks = (await site.ViewAsync("locks"))["list"];

        Assert.Equal(["/app/locks", "/app/pool", "/app/rw", "/py/locks"], Site.Column(locks, "path"));
        Assert.Equal(["Mutex", "Semaphore", "ReaderWriterLock", "Semaphore"], Site.Column(locks, "kind"));
        Assert.Equal(["0", "1", "0", "1"], Site.Column(locks, "waiterCount"));
        Assert.Equal(["/app/latch", "/leaders/python"], Site.Column((await site.ViewAsync("elections"))["list"], "path"));
        Assert.Equal(["/app/rw"], Site.Column((await site.ViewAsync("locks?filter=READER"))["list"], "path"));
    }

    [Fact]
    public async Task The_services_view_lists_instances_and_skips_znodes_with_invalid_data()
    {
        await using Site site = await Site.StartAsync();
        await site.CreateAsync("/services/orders/broken", "{");
        await site.ViewAsync("services");

        await using IServiceRegistration registration =
            site.Client.RegisterService(new() { Name = "orders", Id = "one", Address = "192.0.2.1", Port = 80 });

        JsonNode services = await site.ViewAsync("services", static data => (int)data["list"]!["total"]! == 1);
        Assert.Equal(["1"], Site.Column(services["list"], "available"));
        Assert.Equal(["192.0.2.1"], Site.Column((await site.ViewAsync("services?path=/services/orders"))["list"], "address"));
    }

    [Fact]
    public async Task Services_are_found_under_a_chroot_and_under_other_base_paths()
    {
        const string entry = """{"name":"stock","address":"192.0.2.1","port":80,"registrationTimeUTC":1}""";
        await using Site site = await Site.StartAsync();
        await site.CreateAsync("/services/stock/one", entry, CreateKind.Ephemeral);
        await site.CreateAsync("/shop/services/stock/static", entry);
        await site.CreateAsync("/templates/stock/example", entry);
        Assert.Equal(["/services/stock", "/shop/services/stock"], Site.Column((await site.ViewAsync("services"))["list"], "path"));

        await site.CreateAsync("/discovery/stock/two", entry, CreateKind.Ephemeral);

        JsonNode services = await site.ViewAsync("services", static data => (int)data["list"]!["total"]! == 3);
        Assert.Equal(["1", "1", "1"], Site.Column(services["list"], "total"));
        Assert.Equal(["two"], Site.Column((await site.ViewAsync("services?path=/discovery/stock"))["list"], "id"));
    }

    [Fact]
    public async Task ServiceSearchLimit_applies_only_to_znodes_outside_the_services_path()
    {
        await using Site site = await Site.StartAsync(static options => options.ServiceSearchLimit = 20);
        IZnodeTransaction fill = site.Client.BeginTransaction().Create("/services").Create("/services/orders");
        for (int i = 0; i < 30; i++)
            fill.Create($"/services/orders/{i}", """{"name":"orders","registrationTimeUTC":1}"""u8.ToArray());
        Assert.True((await fill.TryCommitAsync()).Committed);
        await site.CreateAsync("/shop/services/stock/one", """{"name":"stock","registrationTimeUTC":1}""");

        JsonNode services = await site.ViewAsync("services");

        Assert.Equal(["30", "1"], Site.Column(services["list"], "total"));
        Assert.True((bool)services["searchStopped"]!);
    }

    [Fact]
    public async Task Large_lists_are_sorted_paged_and_filtered()
    {
        await using Site site = await Site.StartAsync();
        await site.CreateAsync("/config");
        IZnodeTransaction fill = site.Client.BeginTransaction();
        for (int i = 0; i < 1210; i++)
            fill.Create($"/config/item{i:0000}");
        Assert.True((await fill.TryCommitAsync()).Committed);

        JsonNode? last = (await site.ViewAsync("znode?path=/config&page=25"))["children"];
        JsonNode search = await site.ViewAsync("search?text=ITEM");
        await site.CreateAsync("/config/item1209x");

        Assert.Equal(Enumerable.Range(1200, 10).Select(static i => $"item{i}"), Site.Column(last, "name"));
        Assert.Equal((1000, true), ((int)search["results"]!["total"]!, (bool)search["scan"]!["isTruncated"]!));
        Assert.Equal(50, Site.Column((await site.ViewAsync("configuration?page=2"))["keys"], "key").Count());
        await site.ViewAsync("znode?path=/config&filter=1209", static data => (int)data["children"]!["total"]! == 2);
    }

    [Fact]
    public async Task The_dashboard_search_matches_znode_names_and_optionally_their_values()
    {
        await using Site site = await Site.StartAsync();
        await site.CreateAsync("/a/deep/Needle");
        await site.CreateAsync("/a/plain", "a needle in text");
        await site.Client.CreateAsync("/a/zipped", ZnodeData.Gzip("needle"u8.ToArray()));
        await site.CreateAsync("/b/needle");

        Assert.Equal(["/a/deep/Needle"], Site.Column((await site.ViewAsync("search?path=/a&text=needle"))["results"], "path"));
        Assert.Equal(["name", "value", "value"], Site.Column((await site.ViewAsync("search?path=/a&text=needle&values=true"))["results"], "foundIn"));
    }

    [Fact]
    public async Task Every_page_loads_despite_unreadable_znodes()
    {
        await using Site site = await Site.StartAsync();
        await site.CreateAsync("/config/private", "classified", acl: [ForeignAcl]);
        await site.CreateAsync("/config/public", "1");
        await site.CreateAsync("/services/private", "classified", acl: [ForeignAcl]);
        await site.CreateAsync($"/locks/a/_c_{Guid.NewGuid():D}-lock-", "classified", CreateKind.EphemeralSequential, [ForeignAcl]);
        await site.QueueAsync("/locks/a", "waiter");

        JsonNode locks = await site.ViewAsync("locks?path=/locks/a");

        Assert.Equal(["", "waiter"], Site.Column(locks["list"], "identity"));
        Assert.Equal(["true", "false"], Site.Column(locks["list"], "isHolder"));
        Assert.Equal(["no permission", null], Site.Column((await site.ViewAsync("configuration"))["keys"], "label"));
        Assert.Equal(["private", "public"], Site.Column((await site.ViewAsync("znode?path=/config"))["children"], "name"));
        Assert.Null((await site.ViewAsync("znode?path=/config/private"))["value"]);
        Assert.Empty(Site.Column((await site.ViewAsync("search?text=classified&values=true"))["results"], "path"));
        Assert.Empty(Site.Column((await site.ViewAsync("services"))["list"], "path"));
    }

    [Fact]
    public async Task List_views_show_no_secrets_and_ACLs_show_no_password_hashes()
    {
        await using Site site = await Site.StartAsync();
        await site.CreateAsync("/config/Db/Password", "hunter2", acl: [.. Acl.Open, ForeignAcl]);
        await site.CreateAsync("/config/Db/Url", "postgres://app:hunter2@db");
        await site.CreateAsync("/config/Document", """{"Value": "hunter2"}""");
        await site.CreateAsync("/config/Main", "Host=db;Password=hunter2");
        await site.CreateAsync("/config/Vat", "19");

        JsonNode? keys = (await site.ViewAsync("configuration"))["keys"];
        JsonNode znode = await site.ViewAsync("znode?path=/config/Db/Password");

        Assert.Equal(["Db:Password", "Db:Url", "Document", "Main", "Vat"], Site.Column(keys, "key"));
        Assert.Equal([null, null, null, null, "19"], Site.Column(keys, "preview"));
        Assert.Equal("hunter2", (string?)znode["value"]!["text"]);
        Assert.Equal(["digest:admin", "world:anyone"], znode["acl"]!.AsArray().Select(static entry => (string?)entry!["identity"]).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_child_list_too_large_for_one_server_reply_is_not_requested()
    {
        await using Site site = await Site.StartAsync(
            services: static (services, _) => services.AddCoordination(static options => options.MaxReplySize = 4096));
        IZnodeTransaction fill = site.Client.BeginTransaction().Create("/wide");
        for (int i = 0; i < 100; i++)
            fill.Create($"/wide/{new string('n', 50)}{i}");
        Assert.True((await fill.TryCommitAsync()).Committed);

        Assert.Contains("MaxReplySize", (string?)(await site.ViewAsync("znode?path=/wide"))["childrenProblem"], StringComparison.Ordinal);
        Assert.Equal(1, (int)(await site.ViewAsync("locks"))["scan"]!["skipped"]!);
    }

    [Fact]
    public async Task The_ensemble_view_shows_a_standalone_server()
    {
        await using Site site = await Site.StartAsync();

        JsonNode ensemble = await site.ViewAsync("ensemble", static data => (bool)data["hasQuorum"]!);

        Assert.Equal("Standalone", (string?)Assert.Single(ensemble["servers"]!.AsArray())!["role"]);
    }
}
