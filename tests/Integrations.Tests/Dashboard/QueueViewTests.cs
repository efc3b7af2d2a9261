using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Server;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Dashboard.Tests;

public sealed class QueueViewTests
{
    [Theory]
    [InlineData("/queues/mails", true)]
    [InlineData("/queues/drained", true)]
    [InlineData("/work/consumed", true)]
    [InlineData("/queues/mails-locks", false)]
    [InlineData("/queues/missing", false)]
    [InlineData("/queues", false)]
    [InlineData("/", false)]
    public async Task Only_a_queue_is_shown_as_one_even_if_it_is_empty(string path, bool isQueue)
    {
        await using Site site = await Site.StartAsync();
        var mails = new TestQueue(site.Client);
        await mails.LockAsync(await mails.PutAsync());
        await site.Client.DeleteAsync((await new TestQueue(site.Client, "/queues/drained").PutAsync()).Path);
        await site.CreateAsync("/work/consumed");
        await site.CreateAsync("/work/consumed-locks");

        JsonNode view = await site.ViewAsync($"queues?path={path}");

        Assert.Equal(isQueue, view["depth"] is not null);
    }

    [Fact]
    public async Task A_read_only_user_sees_a_failing_item_and_its_content_only_on_request()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow.AddMinutes(-1)) });
        await using Site site = await Site.WithStoppedClockAsync(server.ConnectionString);
        var mails = new TestQueue(site.Client);
        Znode waiting = await mails.PutAsync(), working = await mails.PutAsync(), failing = await mails.PutAsync("secret");
        await mails.LockAsync(working);
        await mails.RecordAsync(failing);

        JsonNode list = await site.ViewAsync("queues");
        JsonNode open = await site.ViewAsync("queues?path=/queues/mails");
        JsonNode item = await site.ViewAsync($"queues?path=/queues/mails&item={failing.Path.Name}");

        JsonNode queue = Assert.Single(list["list"]!["items"]!.AsArray())!;
        Assert.Equal(("3 1 1", waiting.Stat.Ctime), ($"{queue["depth"]} {queue["inWork"]} {queue["failing"]}", (long)queue["oldest"]!));
        Assert.Equal(["System.IO.IOException"], Site.Column(queue["rows"], "exception"));
        Assert.Equal([failing.Path.Value, working.Path.Value, waiting.Path.Value], Site.Column(open["rows"], "path"));
        Assert.DoesNotContain("secret", $"{list}{open}", StringComparison.Ordinal);
        Assert.Equal("secret", (string?)item["elements"]![0]!["text"]);
        Assert.StartsWith("1 item keeps failing.", (string?)Assert.Single((await AreaAsync(site))["problems"]!.AsArray())!["text"], StringComparison.Ordinal);
        foreach (string action in (string[])["retry", "delete"])
            Assert.Equal(HttpStatusCode.Forbidden, await PostAsync(site, action, failing));
    }

    [Fact]
    public async Task A_writer_retries_and_deletes_only_the_item_that_was_shown_and_both_are_logged()
    {
        await using Site site = await Site.WritableAsync();
        var mails = new TestQueue(site.Client);
        Znode item = await mails.PutAsync();
        Znode record = await mails.RecordAsync(item);
        Znode other = await site.CreateAsync("/other");

        Assert.Equal(HttpStatusCode.OK, await PostAsync(site, "retry", item));
        Assert.Equal(1, (await site.Client.ExistsAsync(record.Path))!.Value.Version);
        Znode held = await mails.LockAsync(item);
        Assert.Equal(HttpStatusCode.Conflict, await PostAsync(site, "delete", item));
        foreach (Znode wrong in (Znode[])[other, held, item with { Stat = other.Stat }, other with { Path = "/" }])
            Assert.Equal(HttpStatusCode.Conflict, await PostAsync(site, "delete", wrong, force: true));
        Assert.Equal(HttpStatusCode.BadRequest, (await site.PostAsync("queues/delete", new { path = item.Path.Value, force = true })).Status);
        Assert.Equal(HttpStatusCode.OK, await PostAsync(site, "delete", item, force: true));

        Assert.Equal([null, null], await site.Client.GetManyAsync([item.Path, record.Path]));
        Assert.Collection(
            site.Log,
            line => Assert.Contains($"requested a retry of {item.Path}", line, StringComparison.Ordinal),
            line => Assert.Contains($"deleted the queue item {item.Path}", line, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_healthy_backlog_is_not_walked_and_does_not_use_up_the_limit_of_the_search()
    {
        await using Site site = await Site.StartAsync(static options => options.ServiceSearchLimit = 100);
        await new TestQueue(site.Client).FillAsync(2000);

        JsonNode view = await site.ViewAsync("queues");
        JsonNode area = await AreaAsync(site);

        Assert.Equal(["2000"], Site.Column(view["list"], "depth"));
        Assert.InRange((int)view["scan"]!["visited"]!, 1, 20);
        Assert.InRange((int)(await site.ViewAsync("locks"))["scan"]!["visited"]!, 1, 20);
        Assert.Equal(("1 queue, 0 failing items", 0, null), ((string?)area["summary"], (int)area["total"]!, (string?)area["note"]));
    }

    private static async Task<HttpStatusCode> PostAsync(Site site, string action, Znode item, bool force = false) => (await site.PostAsync(
        $"queues/{action}", new { path = item.Path.Value, created = string.Create(CultureInfo.InvariantCulture, $"0x{item.Stat.Czxid:x}"), force })).Status;

    private static async Task<JsonNode> AreaAsync(Site site)
    {
        static JsonNode Area(JsonNode overview) => overview["areas"]!.AsArray().Single(static area => (string?)area!["name"] == "queues")!;

        return Area(await site.ViewAsync("overview", static data => (bool)Area(data)["isChecked"]!));
    }
}
