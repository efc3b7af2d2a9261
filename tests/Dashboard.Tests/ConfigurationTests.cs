using System.Net;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard.Tests;

public sealed class ConfigurationTests
{
    [Fact]
    public async Task Key_that_differs_only_in_case_is_not_added_and_an_ignored_znode_is_not_saved()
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
    public async Task Key_with_a_slash_is_added_listed_and_edited_as_that_key()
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
    public async Task Rollback_applies_only_to_the_state_that_the_viewer_compared()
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

    private static async Task SaveAsync(Site site, object change)
    {
        (HttpStatusCode status, string body) = await site.PostAsync("save", change);
        Assert.True(status == HttpStatusCode.OK, body);
    }

    private static async Task<IEnumerable<string>> KeysAsync(Site site) =>
        (await ConfigurationSnapshot.ReadAsync(site.Client, new CoordinationConfigurationSource())).Values
            .Select(static pair => $"{pair.Key}={pair.Value}").Order(StringComparer.Ordinal);
}
