using System.Net;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard.Tests;

public sealed class ConfigurationTests
{
    [Fact]
    public async Task Saving_a_key_is_rejected_if_another_key_differs_from_it_only_in_case()
    {
        await using Site site = await Site.WritableAsync();
        Znode vat = await site.CreateAsync("/config/Prices/Vat", "19");

        Assert.Equal(HttpStatusCode.Conflict, (await site.PostAsync("save", new { path = "/config", key = "prices:vat", text = "7" })).Status);
        Assert.Contains("same key", (await site.PostAsync("save", new { path = "/config/prices/vat", text = "7" })).Body, StringComparison.Ordinal);
        await site.CreateAsync("/config/prices/vat", "7");
        (HttpStatusCode status, string body) =
            await site.PostAsync("save", new { path = vat.Path.Value, text = "21", version = 0, created = $"0x{vat.Stat.Czxid:x}" });

        Assert.Equal(HttpStatusCode.UnprocessableEntity, status);
        Assert.Contains("/config/prices/vat", body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Key_that_contains_a_slash_can_be_added_listed_and_edited()
    {
        await using Site site = await Site.WritableAsync();
        await SaveAsync(site, new { path = "/config", key = "Routes:api/stock", text = "a" });
        await SaveAsync(site, new { path = "/config/Routes", key = "api/cart", text = "b" });

        JsonNode? keys = (await site.ViewAsync("configuration"))["keys"];
        JsonNode value = (await site.ViewAsync("value?path=/config/:extra-keys&item=Routes:api/stock"))["value"]!;
        await SaveAsync(site, new { path = "/config/:extra-keys", key = "Routes:api/stock", text = "c", version = value["version"], created = value["created"] });

        Assert.Equal(["Routes:api/cart", "Routes:api/stock"], Site.Column(keys, "key"));
        Assert.Equal("a", (string?)value["text"]);
        Assert.Equal(["Routes:api/cart=b", "Routes:api/stock=c"], await KeysAsync(site));
    }

    [Fact]
    public async Task Rollback_is_rejected_if_the_configuration_changed_after_the_user_viewed_the_diff()
    {
        await using Site site = await Site.WritableAsync();
        await SaveAsync(site, new { path = "/config", key = "Vat", text = "19" });
        await SaveAsync(site, new { path = "/config", key = "Db", text = """{"Password": "hunter2"}""", message = "Add the database" });
        JsonNode stale = await site.ViewAsync("revision?item=1");
        await site.CreateAsync("/config/Foreign", "1");

        Assert.Equal("Db:Password = (hidden)", (string?)stale["changes"]![0]!["before"]);
        Assert.Equal(HttpStatusCode.Conflict, (await site.PostAsync("rollback", new { path = "/config", revision = 1, created = stale["seen"], force = true })).Status);
        JsonNode fresh = await site.ViewAsync("revision?item=1", static data => (bool)data["crossesGap"]!);
        Assert.Equal(HttpStatusCode.Conflict, (await site.PostAsync("rollback", new { path = "/config", revision = 1, created = fresh["seen"] })).Status);
        Assert.Equal(HttpStatusCode.OK, (await site.PostAsync("rollback", new { path = "/config", revision = 1, created = fresh["seen"], force = true })).Status);

        Assert.Equal(["Foreign=1", "Vat=19"], await KeysAsync(site));
        Assert.Equal(
            ["Roll back to revision 1", null, "Add the database", null, null],
            (await site.ViewAsync("history"))["revisions"]!.AsArray().Select(static revision => (string?)revision!["message"]));
    }

    [Fact]
    public async Task Rollback_validates_the_values_that_it_changes()
    {
        await using Site site = await Site.WritableAsync(
            static options => options.Validate = static (_, text) => int.TryParse(text, out int _) ? null : "It must be a number.");
        var writer = new ConfigurationWriter(site.Client, "/config");
        await writer.CommitAsync((await writer.ReadAsync()).PlanImport("""{"Name": "shop", "Prices": {"Vat": "21%"}}"""));
        await writer.SetAsync("Prices:Vat", "21");
        await writer.RemoveAsync("Prices");
        JsonNode? seen = (await site.ViewAsync("revision?item=1"))["seen"];

        Assert.Equal(
            (HttpStatusCode.UnprocessableEntity, "/config/Prices/Vat: It must be a number."),
            await site.PostAsync("rollback", new { path = "/config", revision = 1, created = seen }));
        Assert.Equal(HttpStatusCode.OK, (await site.PostAsync("rollback", new { path = "/config", revision = 2, created = seen })).Status);
        Assert.Equal(["Name=shop", "Prices:Vat=21"], await KeysAsync(site));
    }

    [Theory]
    [InlineData("orders", 1)]
    [InlineData("ordres", 0)]
    public async Task Rollout_status_counts_only_instances_that_read_the_changed_Spring_context(string context, int applied)
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync(
            "/:config-status/%2Fconfig/instance",
            """{"application":"orders","host":"h","processId":1,"layout":2,"zxids":{"/application":0,"/orders":9223372036854775807}}""");
        await site.CreateAsync(
            "/:config-status/%2Fconfig/other", """{"application":"billing","host":"h","processId":1,"layout":2,"zxids":{"/application":0,"/billing":0}}""");

        (_, string body) = await site.PostAsync("save", new { path = $"/config/{context}/Vat", text = "21" });

        Assert.Equal(applied, (int)JsonNode.Parse(body)!["rollout"]!["applied"]!);
    }

    [Fact]
    public async Task Save_names_those_of_its_keys_that_an_instance_has_not_checked()
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync(
            "/:config-status/%2Fconfig/instance",
            """{"application":"orders","host":"h","processId":1,"layout":0,"zxids":{"/":9223372036854775807},"notChecked":["Policy","Older"]}""");

        (_, string body) = await site.PostAsync("save", new { path = "/config/Policy", text = "Amdin" });

        JsonNode rollout = JsonNode.Parse(body)!["rollout"]!;
        Assert.Equal((1, 0, """["Policy"]"""), ((int)rollout["applied"]!, (int)rollout["warningCount"]!, rollout["notChecked"]!.ToJsonString()));
    }

    [Theory]
    [InlineData(""" "zxids":{"/orders":9223372036854775807},"checked":["mail:batch"]""", "Policy")]
    [InlineData(""" "zxids":{"/orders":9223372036854775807},"notChecked":[]""", "Mail:Batch Policy")]
    [InlineData(""" "zxids":{"/orders":1},"checked":["Mail:Batch"]""", "Mail:Batch Policy")]
    [InlineData(""" "zxids":{"/billing":0},"checked":["Mail:Batch"]""", "Mail:Batch Policy")]
    public async Task The_page_omits_deleted_keys_and_those_whose_current_value_another_instance_has_checked(string otherReport, string listed)
    {
        const string Instance = """ "application":"orders","host":"h","processId":1,"layout":2""";
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync("/config/orders/mail.batch", "50");
        await site.CreateAsync("/config/orders/Policy", "Amdin");
        await site.CreateAsync("/:config-status/%2Fconfig/other", $"{{{Instance},{otherReport}}}");
        await site.CreateAsync(
            "/:config-status/%2Fconfig/instance", $$"""{ {{Instance}},"zxids":{"/orders":9223372036854775807},"notChecked":["Mail:Batch","Deleted","Policy"]}""");

        JsonNode page = await site.ViewAsync("configuration", static data => data["roots"]!.AsArray().Count > 0);

        Assert.Equal(listed.Split(' '), page["roots"]![0]!["notChecked"]!.AsArray().GetValues<string>());
    }

    private static async Task SaveAsync(Site site, object change)
    {
        (HttpStatusCode status, string body) = await site.PostAsync("save", change);
        Assert.True(status == HttpStatusCode.OK, body);
    }

    private static async Task<IEnumerable<string>> KeysAsync(Site site) =>
        (await ConfigurationSnapshot.ReadAsync(site.Client, new CoordinationConfigurationSource())).Values
            .Select(static pair => $"{pair.Key}={pair.Value}").Order(StringComparer.Ordinal);
}
