using System.Net;
using System.Text.Json;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard.Tests;

public sealed class ConfigurationShapeTests
{
    [Fact]
    public async Task A_value_for_a_section_is_refused_and_a_key_inside_it_is_saved()
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync("/config/Flag/EnabledFor", "1");
        Znode flag = (await site.Client.TryGetAsync("/config/Flag"))!;

        object[] changes =
        [
            new { path = "/config", key = "Flag", text = "false" },
            new { path = "/config/Flag", text = "false", version = flag.Stat.Version, created = $"0x{flag.Stat.Czxid:x}" },
        ];
        foreach (object change in changes)
        {
            (HttpStatusCode status, string body) = await site.PostAsync("save", change);
            Assert.Equal(HttpStatusCode.UnprocessableEntity, status);
            Assert.Contains("--replace-shape", body, StringComparison.Ordinal);
        }

        Assert.Equal(HttpStatusCode.OK, (await site.PostAsync("save", new { path = "/config", key = "Flag:Other", text = "1" })).Status);
    }

    [Theory]
    [InlineData("yes", HttpStatusCode.UnprocessableEntity)]
    [InlineData("true", HttpStatusCode.OK)]
    [InlineData("", HttpStatusCode.OK)]
    public async Task A_feature_flag_is_saved_only_if_it_is_empty_or_a_Boolean(string text, HttpStatusCode expected)
    {
        await using Site site = await Site.WritableAsync();
        await site.CreateAsync("/config/FeatureManagement/Beta", "false");
        await site.CreateAsync("/document", "{}");
        Znode flag = (await site.Client.TryGetAsync("/config/FeatureManagement/Beta"))!;
        Znode document = (await site.Client.TryGetAsync("/document"))!;
        string json = JsonSerializer.Serialize(new { FeatureManagement = new { Beta = text } });

        object[] changes =
        [
            new { path = "/config", key = "FeatureManagement:New", text },
            new { path = flag.Path.Value, text, version = flag.Stat.Version, created = $"0x{flag.Stat.Czxid:x}" },
            new { path = "/document", page = "/document", text = json, version = document.Stat.Version, created = $"0x{document.Stat.Czxid:x}" },
        ];
        foreach (object change in changes)
        {
            (HttpStatusCode status, string body) = await site.PostAsync("save", change);
            Assert.Equal((expected, expected != HttpStatusCode.OK), (status, body.Contains("true or false", StringComparison.Ordinal)));
        }
    }

    [Fact]
    public async Task Editing_the_elements_of_a_whole_list_keeps_it_whole_and_lists_only_its_keys()
    {
        await using Site site = await Site.WritableAsync();
        var writer = new ConfigurationWriter(site.Client, "/config");
        await writer.ImportAsync("""{"L": [1]}""");
        Znode first = (await site.Client.TryGetAsync("/config/L/0"))!;

        Assert.Equal(HttpStatusCode.OK, (await site.PostAsync("delete", new { path = "/config/L/0", version = 0, created = $"0x{first.Stat.Czxid:x}" })).Status);
        Assert.Equal(HttpStatusCode.OK, (await site.PostAsync("save", new { path = "/config", key = "L:0", text = "2" })).Status);

        Assert.Equal(["L:0"], Site.Column((await site.ViewAsync("configuration"))["keys"], "key"));
        Assert.NotNull(await site.Client.ExistsAsync($"/config/{ConfigurationSnapshot.ExtraKeysName}"));
        Assert.Empty((await writer.ImportAsync("""{"L": [2]}""")).Changes);
    }

    [Theory]
    [InlineData("check", null)]
    [InlineData("save", null)]
    [InlineData("check", "Key")]
    [InlineData("save", "Key")]
    public async Task A_document_that_cannot_fit_into_a_request_is_refused_before_it_is_parsed(string action, string? key)
    {
        await using Site site = await Site.WritableAsync();
        string unfinished = JsonSerializer.Serialize(new { L = new string('x', 1024 * 1024) })[..^1];

        (_, string body) = await site.PostAsync(action, new { path = "/config", key, text = unfinished });

        Assert.Contains("does not fit into a request", body, StringComparison.Ordinal);
    }
}
