using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Coordination.Client;

namespace Coordination.Dashboard.Tests;

public sealed class EditTests
{
    [Fact]
    public async Task Saving_or_deleting_fails_if_the_znode_changed_after_the_user_loaded_it()
    {
        await using Site site = await Site.WritableAsync();
        Znode changed = await site.CreateAsync("/changed", "old");
        Znode replaced = await site.CreateAsync("/replaced", "old");
        await site.Client.SetAsync("/changed", "theirs"u8.ToArray());
        await site.Client.DeleteAsync("/replaced");
        Znode current = await site.CreateAsync("/replaced", "theirs");

        foreach (Znode seen in (Znode[])[changed, replaced])
        {
            Assert.Equal(HttpStatusCode.Conflict, (await site.PostAsync("save", Change(seen, "mine"))).Status);
            Assert.Equal(HttpStatusCode.Conflict, (await site.PostAsync("delete", Change(seen, text: null))).Status);
            Assert.Equal(HttpStatusCode.Conflict, (await site.PostAsync("save", new { path = seen.Path.Value, text = "mine" })).Status);
            Assert.Equal(HttpStatusCode.Conflict, (await site.PostAsync("save", new { path = seen.Path.Value, text = "mine", version = -1 })).Status);
            Assert.Equal(HttpStatusCode.BadRequest, (await site.PostAsync("delete", new { path = seen.Path.Value })).Status);
            Assert.Equal("theirs", (await site.Client.TryGetAsync(seen.Path))!.ReadText());
        }

        Assert.Equal(HttpStatusCode.OK, (await site.PostAsync("delete", Change(current, text: null))).Status);
        Assert.Null(await site.Client.ExistsAsync("/replaced"));
    }

    [Fact]
    public async Task An_edit_keeps_the_encoding_and_the_compression()
    {
        await using Site site = await Site.WritableAsync();
        static byte[] Utf16(string text) => [.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(text)];
        Znode znode = await site.Client.CreateAsync("/a", ZnodeData.Gzip(Utf16("größer")));

        JsonNode value = (await site.ViewAsync("value?path=/a"))["value"]!;
        await site.PostAsync("save", Change(znode, "kleiner 🙂"));

        Assert.Equal(("größer", "UTF-16 with BOM, gzip"), ((string?)value["text"], (string?)value["format"]));
        Assert.Equal(Utf16("kleiner 🙂"), ZnodeData.Gunzip((await site.Client.TryGetAsync("/a"))!.Data).ToArray());
    }

    [Fact]
    public async Task Invalid_values_are_rejected_by_both_the_check_and_the_save_endpoint()
    {
        await using Site site = await Site.WritableAsync(static options =>
            options.Validate = static (path, text) => path.Name == "Vat" && text == "200" ? "VAT must be below 100." : null);
        Znode document = await site.CreateAsync("/config/document", """{"a": 1}""");
        Znode vat = await site.CreateAsync("/Vat", "19");

        foreach ((Znode znode, string text, string reason) in ((Znode, string, string)[])
        [
            (document, "{\n\"a\": }", "line 2"), (document, "", "empty"), (document, """{"a": 1, "A": 2}""", "duplicate"), (vat, "200", "below 100"),
        ])
        {
            Assert.Contains(reason, (await site.PostAsync("check", Change(znode, text))).Body, StringComparison.Ordinal);
            Assert.Equal(HttpStatusCode.UnprocessableEntity, (await site.PostAsync("save", Change(znode, text))).Status);
            Assert.Equal(0, (await site.Client.ExistsAsync(znode.Path))!.Value.Version);
        }
    }

    [Theory]
    [InlineData("[1,2]", "a JSON object")]
    [InlineData("", "a JSON object")]
    [InlineData("""{"a": }""", "not valid JSON")]
    [InlineData("""{"a": 1, "A": 2}""", "[]")]
    public async Task A_znode_outside_the_configuration_stores_any_text(string text, string warning)
    {
        await using Site site = await Site.WritableAsync();
        Znode znode = await site.CreateAsync("/data", """{"a":1}""");

        JsonNode check = JsonNode.Parse((await site.PostAsync("check", Change(znode, text))).Body)!;
        await site.PostAsync("save", Change(znode, text));
        await site.PostAsync("save", new { path = "/new", text });

        Assert.Null(check["error"]);
        Assert.Contains(warning, check["warnings"]!.ToJsonString(), StringComparison.Ordinal);
        Assert.Equal((text, text), ((await site.Client.TryGetAsync("/data"))!.ReadText(), (await site.Client.TryGetAsync("/new"))!.ReadText()));
    }

    [Fact]
    public async Task A_document_that_an_application_reads_is_checked_at_any_path()
    {
        await using Site site = await Site.WritableAsync();
        Znode znode = await site.CreateAsync("/settings", """{"a":1}""");
        await site.CreateAsync("/:config-status/%2Fsettings");

        Assert.Equal(HttpStatusCode.UnprocessableEntity, (await site.PostAsync("save", Change(znode, "[1,2]"))).Status);
    }

    [Fact]
    public async Task Binary_oversized_and_malformed_writes_change_nothing()
    {
        await using Site site = await Site.WritableAsync();
        Znode counter = await site.Client.CreateAsync("/counter", new byte[] { 0, 0, 0, 65 });

        Assert.Equal(HttpStatusCode.UnprocessableEntity, (await site.PostAsync("save", Change(counter, "1"))).Status);
        Assert.Contains("MaxRequestSize", (await site.PostAsync("save", new { path = "/a", text = new string('x', 1_100_000) })).Body, StringComparison.Ordinal);
        foreach (string body in (string[])["", "[]", "{}", """{"path":"/a"}""", """{"path":"/a","text":"\ud800"}""", """{"path":"/a","text":1}"""])
        {
            using var content = new StringContent(body);
            Assert.Equal(HttpStatusCode.BadRequest, (await site.PostAsync("save", content)).Status);
        }

        Assert.Null(await site.Client.ExistsAsync("/a"));
        Assert.StartsWith("0000  00 00 00 41", (string?)(await site.ViewAsync("value?path=/counter"))["value"]!["hex"], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("19", "21", null)]
    [InlineData("19", "2l", "a whole number")]
    [InlineData("0.5", "0,5", "a number")]
    [InlineData("true", "yes", "true or false")]
    [InlineData("00:00:30", "30s", "a duration")]
    [InlineData("EUR", "USD\n", "line break")]
    [InlineData("{0} items", "{0} things", null)]
    [InlineData("{\"a\": {\"b\": 1}}", "// comment\n{\"a\": {\"b\": \"one\"},}", "a:b is a whole number")]
    public void A_likely_typo_is_a_warning_and_not_an_error(string before, string after, string? warning)
    {
        Assert.Null(ValueCheck.FindError("/a", before, after));
        if (warning is null)
            Assert.Empty(ValueCheck.FindWarnings(before, after));
        else
            Assert.Contains(warning, Assert.Single(ValueCheck.FindWarnings(before, after)), StringComparison.Ordinal);
    }

    [Fact]
    public void Truncated_or_huge_compressed_data_is_shown_as_binary()
    {
        Assert.Null(StoredValue.From(ZnodeData.Gzip("some text to compress"u8.ToArray())[..^6]).Text);
        Assert.Null(StoredValue.From(ZnodeData.Gzip(Encoding.UTF8.GetBytes(new string('x', 3_000_000)))).Text);
    }

    private static object Change(Znode seen, string? text) =>
        new { path = seen.Path.Value, text, version = seen.Stat.Version, created = $"0x{seen.Stat.Czxid:x}" };
}
