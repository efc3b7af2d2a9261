using System.Net;
using System.Security.Claims;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Dashboard.Tests;

public sealed class ApplicationTests
{
    private const string Job = """{"version":1,"schedule":"@daily","runs":[]}""";
    private const string Instance = """{"name":"orders","registrationTimeUTC":1}""";

    private static readonly Acl[] Foreign = [new(Permissions.All, "ip", "192.0.2.1")];

    [Fact]
    public async Task The_overview_covers_registered_and_other_chroots_and_can_be_limited_to_one()
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync("/apps/:registry/orders", """{"root":"/apps/orders"}""");
        await site.CreateAsync("/apps/:registry/damaged", "{");
        await site.CreateAsync("/apps/orders/scheduled-jobs/report/state", Job);
        await site.CreateAsync("/teams/billing/cron/report/state", Job);
        await site.CreateAsync("/teams/billing/cron/report/instances");
        await site.CreateAsync("/teams/billing/config/Vat", "21%");
        await site.CreateAsync(
            "/teams/billing/:config-status/%2Fconfig/one",
            """{"application":"billing","host":"h","processId":1,"layout":0,"zxids":{"/":9223372036854775807},"rejection":"No."}""");
        await site.QueueAsync("/teams/billing/leaders/mail", "worker");

        Assert.Equal(["/apps/orders/scheduled-jobs/report", "/teams/billing/cron/report", "/teams/billing/config"], await ProblemsAsync(site, ""));
        Assert.Equal(["/apps/orders/scheduled-jobs/report"], await ProblemsAsync(site, "?app=/apps/orders"));
        Assert.Equal(["orders", "/teams/billing"], Site.Column(await site.ViewAsync("applications"), "name"));
        Assert.Equal(["Vat"], Site.Column((await site.ViewAsync("configuration?app=/teams/billing"))["keys"], "key"));
        Assert.Single(Site.Column((await site.ViewAsync("elections"))["list"], "path"));
        Assert.Empty(Site.Column((await site.ViewAsync("elections?app=/apps/orders"))["list"], "path"));
        Assert.Equal(HttpStatusCode.OK, (await site.PostAsync("jobs/pause", new { path = "/teams/billing/cron/report" })).Status);
        Assert.Equal(["false", "true"], Site.Column((await site.ViewAsync("jobs"))["list"], "isPaused"));
    }

    [Fact]
    public async Task An_unreadable_znode_is_named_and_does_not_hide_an_application_under_it()
    {
        await using Site site = await Site.StartAsync();
        await site.CreateAsync("/apps/:registry/orders", """{"root":"/closed/orders"}""");
        await site.QueueAsync("/closed/orders/locks/stock", "worker");
        await site.Client.SetAclAsync("/closed", Foreign);

        Assert.Equal(["/closed/orders/locks/stock"], Site.Column((await site.ViewAsync("locks"))["list"], "path"));
        Assert.All(await AreasAsync(site, ""), static area => Assert.Contains("/closed", (string?)area["note"], StringComparison.Ordinal));
        Assert.All(await AreasAsync(site, "?app=/closed/orders"), static area => Assert.Null(area["note"]));
        Assert.Contains("does not exist", (await site.ReplyAsync("locks?app=/typo", static reply => reply["error"] is not null)).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unreadable_root_is_not_taken_for_an_empty_tree()
    {
        await using Site site = await Site.StartAsync();
        await site.Client.SetAclAsync("/", Foreign);

        Assert.All(await AreasAsync(site, ""), static area => Assert.EndsWith(": /", (string?)area["note"], StringComparison.Ordinal));
        Assert.True((bool)(await site.ViewAsync("znode"))["isDenied"]!);
    }

    [Theory]
    [InlineData("")]
    [InlineData("?app=/apps/orders")]
    public async Task An_instance_that_is_registered_in_its_chroot_and_as_shared_is_listed_once(string query)
    {
        await using Site site = await Site.StartAsync();
        await site.CreateAsync("/apps/:services/orders/one", Instance, CreateKind.Ephemeral);
        await site.CreateAsync("/apps/orders/services/orders/one", Instance, CreateKind.Ephemeral);

        Assert.Equal(["/apps/:services/orders"], Site.Column((await site.ViewAsync($"services{query}"))["list"], "path"));
    }

    [Fact]
    public async Task A_dashboard_inside_a_chroot_lists_the_shared_services()
    {
        await using Site site = await Site.StartAsync(services: static (services, servers) => services.Configure<CoordinationOptions>(
            options => (options.ConnectionString, options.SharedServicesPath) = ($"{servers}/apps/billing", "/apps/:services")));
        await site.CreateAsync("/apps/:services/orders/one", Instance);

        JsonNode view = await site.ViewAsync("services");

        Assert.Equal(["orders"], Site.Column(view["list"], "name"));
        Assert.False((bool)view["list"]!["items"]![0]!["instances"]![0]!["isBrowsable"]!);
    }

    [Fact]
    public async Task An_open_znode_shows_the_nearest_other_ACL_and_the_servers_that_do_not_apply_it()
    {
        await using Site site = await Site.StartAsync();
        await site.CreateAsync("/orders/config/Db");
        await site.Client.SetAclAsync("/orders", [new(Permissions.All, "ip", "127.0.0.1")]);

        JsonNode? governing = (await site.ViewAsync("znode?path=/orders/config/Db"))["governing"];

        Assert.Equal("/orders ip:127.0.0.1", $"{governing?["path"]} {governing?["acl"]![0]!["identity"]}");
        Assert.Equal(site.Server.ConnectionString, (string?)Assert.Single(governing!["notEnforcedBy"]!.AsArray()));
        Assert.Empty(governing["unanswered"]!.AsArray());
        Assert.Null((await site.ViewAsync("znode?path=/orders"))["governing"]);
    }

    [Theory]
    [InlineData("mntr")]
    [InlineData("srvr")]
    public async Task An_inherited_ACL_names_the_server_that_did_not_say_whether_it_applies_it(string dropped)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow) });
        await using FaultProxy link = CommandDropper.Start(server.ConnectionString, dropped);
        await using Site site = await Site.WithStoppedClockAsync(link.ConnectionString);
        await site.CreateAsync("/orders/config");
        await site.Client.SetAclAsync("/orders", [new(Permissions.All, "ip", "127.0.0.1")]);

        JsonNode governing = (await site.ViewAsync("znode?path=/orders/config"))["governing"]!;

        Assert.Empty(governing["notEnforcedBy"]!.AsArray());
        Assert.Equal(link.ConnectionString, (string?)Assert.Single(governing["unanswered"]?.AsArray() ?? []));
    }

    [Fact]
    public async Task Undo_reverts_only_the_latest_change_and_records_a_user_who_has_no_name_claim()
    {
        await using Site site = await Site.StartAsync(static _ => { }, static app =>
        {
            app.Use(static (context, next) =>
            {
                context.User = new(new ClaimsIdentity([new("sub", "17"), new("email", "ann@example.com")], "test"));
                return next(context);
            });
            app.MapCoordinationDashboard(configure: static options => options.WritePolicy = Site.Everyone);
        });
        var writer = new ConfigurationWriter(site.Client, "/config");
        ConfigurationCommit first = await writer.SetAsync("Vat", "19");
        ConfigurationCommit second = await writer.SetAsync("Vat", "21%");

        Assert.Equal(HttpStatusCode.Conflict, (await site.PostAsync("undo", new { path = "/config", revision = first.Revision })).Status);
        Assert.Equal(HttpStatusCode.OK, (await site.PostAsync("undo", new { path = "/config", revision = second.Revision })).Status);
        Assert.Equal("19", (await site.Client.TryGetAsync("/config/Vat"))!.ReadText());
        Assert.Equal("ann@example.com", (await writer.GetHistoryAsync())[0].Author);
    }

    /// <summary>Returns the areas of the overview, except the ensemble.</summary>
    private static async Task<IEnumerable<JsonNode>> AreasAsync(Site site, string query) =>
        (await site.ViewAsync($"overview{query}", static data => data["areas"]!.AsArray().All(static area => (bool)area!["isChecked"]!)))
            ["areas"]!.AsArray().OfType<JsonNode>().Skip(1);

    private static async Task<IEnumerable<string?>> ProblemsAsync(Site site, string query) =>
        (await AreasAsync(site, query)).SelectMany(static area => area["problems"]!.AsArray()).Select(static problem => (string?)problem!["path"]);
}
