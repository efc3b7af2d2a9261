using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Dashboard.Tests;

/// <summary>The dashboard undoes an edit that an instance cannot convert or validate, and no other.</summary>
public sealed class InvalidEditTests
{
    private const string InvalidVat = ""","causes":[{"options":"Prices","keys":["Vat"],"isInvalid":true}]""";

    [Theory]
    [InlineData(InvalidVat, "19")]
    [InlineData(""","causes":[{"options":"Prices","keys":["Vat"],"isInvalid":false}]""", "21%")]
    [InlineData(""","causes":[{"options":"Prices","keys":["Vat","Fee"],"isInvalid":true}]""", "21%")]
    [InlineData("", "21%")]
    public async Task An_edit_is_undone_only_if_an_instance_names_its_keys_as_invalid(string causes, string stored)
    {
        await using Site site = await Site.WritableAsync();
        Znode vat = await site.CreateAsync("/config/Vat", "19");
        await ReportAsync(site, causes);

        (_, string body) = await site.PostAsync("save", new { path = "/config/Vat", text = "21%", version = 0, created = $"0x{vat.Stat.Czxid:x}" });

        Assert.Equal(stored, (await site.Client.TryGetAsync("/config/Vat"))!.ReadText());
        JsonNode reply = JsonNode.Parse(body)!;
        Assert.Equal((stored == "19", stored == "19"), ((bool?)reply["rollout"]!["undone"] == true, reply["revision"] is null));
    }

    [Fact]
    public async Task An_undo_is_never_undone()
    {
        await using Site site = await Site.WritableAsync();
        var writer = new ConfigurationWriter(site.Client, "/config");
        await writer.SetAsync("Vat", "21%");
        await writer.SetAsync("Vat", "19");
        await ReportAsync(site, InvalidVat);

        await site.PostAsync("undo", new { path = "/config", revision = 2 });

        Assert.Equal("21%", (await site.Client.TryGetAsync("/config/Vat"))!.ReadText());
    }

    private static Task<Znode> ReportAsync(Site site, string causes) => site.CreateAsync(
        "/:config-status/%2Fconfig/instance",
        $$"""{"application":"a","host":"h","processId":1,"layout":0,"zxids":{"/":9223372036854775807},"rejection":"Wrong.","heldBack":["Prices"]{{causes}} }""");
}
