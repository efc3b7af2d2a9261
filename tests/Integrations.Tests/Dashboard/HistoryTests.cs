using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Dashboard.Tests;

public sealed class HistoryTests
{
    [Theory]
    [InlineData("/:config-status/%2Fconfig%2Fshop")]
    [InlineData("/config/shop/:config-status/%2F")]
    public async Task The_default_page_shows_the_history_of_the_only_root_under_it_and_names_the_instances(string reports)
    {
        await using Site site = await Site.WritableAsync();
        Znode vat = await site.CreateAsync("/config/shop/Vat", "19");
        await site.CreateAsync($"{reports}/one", """{"application":"shop","host":"h","processId":1,"layout":0,"zxids":{"/":9223372036854775807}}""");
        await site.CreateAsync(reports.Replace("status", "history", StringComparison.Ordinal));

        (_, string saved) = await site.PostAsync(
            "save", new { path = vat.Path.Value, text = "21", version = 0, created = $"0x{vat.Stat.Czxid:x}", page = "/config" });

        JsonNode history = await site.ViewAsync("history");
        Assert.Equal("/config/shop", (string?)history["path"]);
        Assert.Equal("Vat", (string?)history["revisions"]![0]!["keys"]![0]);
        Assert.Equal("""[{"application":"shop","identity":"h/1"}]""", JsonNode.Parse(saved)!["rollout"]!["appliedBy"]?.ToJsonString());
    }

    /// <summary>Each change is its key and its message. The messages are those that release 0.11.0 stored.</summary>
    [Theory]
    [InlineData("1 by 2 rejected", "A:", "A:Undo a change that an instance rejected", "A:")]
    [InlineData("2 by 3 rejected, 1 by 3 rejected", "A:", "B:", "A:Undo a change that an instance rejected")]
    [InlineData("2 by 3", "A:", "A:", "A:Undo revision 2")]
    [InlineData("2 by 3, 1 by 3", "A:", "B:", "A:Revert revision 1")]
    [InlineData("3 by 4, 2 by 3, 1 by 3", "A:", "B:", "A:Revert revision 1", "B:Revert revision 2")]
    [InlineData("2 by 3", "A:", "A:", "A:Roll back to revision 1")]
    [InlineData("1 by 2 rejected", "A:", "A:Undo a change that an instance rejected", "A:Roll back to revision 1")]
    [InlineData("", "A:", "A:Revert revision one", "A:Roll back to revision 9223372036854775807")]
    public async Task The_history_marks_the_revisions_that_have_an_undone_change(string expected, params string[] changes)
    {
        await using Site site = await Site.StartAsync();
        var writer = new ConfigurationWriter(site.Client, "/config");
        foreach (string[] change in changes.Select(static change => change.Split(':')))
            await writer.SetAsync(change[0], Guid.NewGuid().ToString(), change[1]);

        JsonNode history = await site.ViewAsync("history");

        Assert.Equal(expected, string.Join(", ", history["revisions"]!.AsArray().Where(static row => row!["undoneBy"] is not null)
            .Select(static row => $"{row!["number"]} by {row["undoneBy"]}{((bool)row["isRejected"]! ? " rejected" : "")}")));
    }

    [Theory]
    [InlineData("/config/shop /config/stock", "history", "/config 0 /config/shop /config/stock")]
    [InlineData("/config/shop /config", "history", "/config 2 /config/shop")]
    [InlineData("/config/shop /config/stock", "history?path=/config/shop/Vat", "/config/shop 2")]
    [InlineData("/configs/shop", "history", "/config 0")]
    public async Task A_history_links_to_those_of_the_roots_under_its_page(string roots, string view, string expected)
    {
        await using Site site = await Site.StartAsync();
        foreach (string root in roots.Split(' '))
            await new ConfigurationWriter(site.Client, root).SetAsync("Vat", "19");

        JsonNode history = await site.ViewAsync(view);

        Assert.Equal(expected, $"{history["path"]} {history["revisions"]!.AsArray().Count} {string.Join(' ', history["nested"]!.AsArray().GetValues<string>())}".Trim());
    }
}
