using System.Text;
using System.Text.Json;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes.Tests;

/// <summary>Znodes must yield the same configuration values as files with the same content, and ignored data must log a warning.</summary>
public sealed class ConfigurationValueTests : ConfigurationFixture
{
    private static readonly string[] Names = ["a", "A", "b", "c", "a:b", "", "0", "Größe", "with space", "d.e"];
    private static readonly string[] Scalars =
        ["null", "true", "false", "0", "-1.50", "1e3", "\"\"", "\"text\"", "\"\\u00fc\\n\"", "\"日本😀\"", "[]", "{}"];

    private static readonly Encoding[] Encodings =
        [new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode, Encoding.UTF32, Encoding.Latin1];

    [Fact]
    public async Task Generated_JSON_documents_load_the_same_keys_as_the_JSON_file_provider()
    {
        await WriteAsync("/config", "{}");
        IConfigurationRoot root = await BuildAsync(AsDocument);
        string[] expected = [];
        int rejected = 0;
        for (int seed = 0; seed < 150; seed++)
        {
            var random = new Random(seed);
            string text = Generate(random, depth: 0);
            Encoding encoding = Encodings[random.Next(Encodings.Length)];
            byte[] data = [.. encoding.GetPreamble(), .. encoding.GetBytes(seed % 10 == 9 ? text[..random.Next(text.Length)] : text)];
            try
            {
                expected = DumpIgnoringKeyCase(new ConfigurationBuilder().AddJsonStream(new MemoryStream(data)).Build());
            }
            catch (Exception e) when (e is JsonException or FormatException)
            {
                rejected++;
            }

            await Writer.SetAsync("/config", data);
            root.Reload();

            Assert.Equal([$"seed {seed}", .. expected], DumpIgnoringKeyCase(root).Prepend($"seed {seed}"));
        }

        Assert.InRange(rejected, 15, 100);
    }

    [Fact]
    public async Task Empty_JSON_arrays_and_objects_become_keys()
    {
        await WriteAsync("/config", """{"list":[],"map":{}}""");

        Assert.Equal(["list=", "map=(null)"], Dump(await BuildAsync(AsDocument)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("""{"Vat":1,"vat":2}""")]
    [InlineData("""{"password": topsecret}""")]
    public async Task Invalid_JSON_document_keeps_the_previous_values_and_logs_one_warning(string document)
    {
        await WriteAsync("/config", """{"vat":19}""");
        IConfigurationRoot root = await BuildAsync(AsDocument);

        await WriteAsync("/config", document);
        await UntilAsync(() => Log.Problems().Length > 0 || root["vat"] != "19", "the document is read");
        root.Reload();

        Assert.Equal("19", root["vat"]);
        Assert.DoesNotContain("topsecret", Assert.Single(Log.Problems()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Compressed_document_loads()
    {
        await WriteAsync("/config", ZnodeData.Gzip("""{"vat":19}"""u8.ToArray()));

        Assert.Equal("19", (await BuildAsync(AsDocument))["vat"]);
    }

    [Fact]
    public async Task Values_are_decoded_like_text_files()
    {
        await WriteAsync("/config/bom", "\uFEFF19");
        await WriteAsync("/config/gzip", ZnodeData.Gzip("20"u8.ToArray()));
        await WriteAsync("/config/utf16", Encoding.Unicode.GetBytes("\uFEFF21"));

        Assert.Equal(["bom=19", "gzip=20", "utf16=21"], Dump(await BuildAsync()));
    }

    [Fact]
    public async Task Value_that_is_not_utf8_is_reported()
    {
        await WriteAsync("/config/city", Encoding.Latin1.GetBytes("Zürich"));

        await BuildAsync();

        Assert.Contains("/config/city is not valid UTF-8", Assert.Single(Log.Problems()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Vat", "vat", "vat")]
    [InlineData("a/b", "a:b", "a:b")]
    public async Task Two_znodes_that_map_to_the_same_configuration_key_log_one_warning(string ignored, string used, string key)
    {
        await WriteAsync($"/config/{ignored}", "1");
        await WriteAsync($"/config/{used}", "2");
        IConfigurationRoot root = await BuildAsync();
        root.Reload();

        Assert.Equal("2", root[key]);
        Assert.Contains($"/config/{ignored} is ignored", Assert.Single(Log.Problems()), StringComparison.Ordinal);
        await Writer.DeleteAsync($"/config/{used}");
        await UntilAsync(() => root[key] == "1", "the other znode supplies the key");
    }

    [Theory]
    [InlineData(ConfigurationLayout.KeyPerZnode)]
    [InlineData(ConfigurationLayout.JsonDocument)]
    public async Task Znode_data_that_the_configured_layout_ignores_logs_a_warning(ConfigurationLayout layout)
    {
        await WriteAsync("/config", """{"vat":19}""");
        await WriteAsync("/config/a", "1");
        await WriteAsync("/config/b", "1");

        await BuildAsync(source => source.Layout = layout);

        Assert.Contains("Layout", Assert.Single(Log.Problems()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Reload_loads_the_current_values_before_it_returns(bool reloadOnChange)
    {
        await WriteAsync("/config/vat", "19");
        IConfigurationRoot root = await BuildAsync(s => (s.ReloadOnChange, s.ReloadDelay) = (reloadOnChange, TimeSpan.FromHours(1)));

        foreach (string value in (string[])["20", "21"])
        {
            await WriteAsync("/config/vat", value);
            root.Reload();
            Assert.Equal(value, root["vat"]);
        }
    }

    [Fact]
    public async Task Spring_layout_reads_empty_leaves_and_the_children_of_znodes_with_data()
    {
        await WriteAsync("/config/application/proxy", "shared");
        await WriteAsync("/config/orders/proxy", "");
        await WriteAsync("/config/orders/db", "main");
        await WriteAsync("/config/orders/db/url", "jdbc");
        await WriteAsync("/config/orders/folder/key", "1");

        IConfigurationRoot root = await BuildAsync(static s => (s.Layout, s.ApplicationName) = (ConfigurationLayout.SpringCloud, "orders"));

        Assert.Equal(["db:url=jdbc", "db=main", "folder:key=1", "folder=(null)", "proxy="], Dump(root));
        Assert.Empty(Log.Problems());
        await Writer.DeleteAsync("/config/orders/proxy");
        await UntilAsync(() => root["proxy"] == "shared", "the shared value applies again");
    }

    [Fact]
    public async Task The_log_lists_the_changed_keys_but_not_their_values()
    {
        await WriteAsync("/config/Database/Main", "Host=db");
        await BuildAsync();

        await WriteAsync("/config/Database/Main", "Host=db;Password=secret");
        await UntilAsync(() => Log.Text().Contains("changed: Database:Main", StringComparison.Ordinal), "the change is logged");

        Assert.DoesNotContain("Host=", Log.Text(), StringComparison.Ordinal);
    }

    private static void AsDocument(CoordinationConfigurationSource source) => source.Layout = ConfigurationLayout.JsonDocument;

    private static string Generate(Random random, int depth)
    {
        int kind = depth == 0 ? 0 : random.Next(depth < 4 ? 0 : 2, 5);
        if (kind > 1)
            return Scalars[random.Next(Scalars.Length)];

        IEnumerable<string> items = Enumerable.Range(0, random.Next(1, 4))
            .Select(_ => (kind == 0 ? $"\"{Names[random.Next(Names.Length)]}\": " : "") + Generate(random, depth + 1));
        string body = string.Join(random.Next(3) switch { 0 => ",", 1 => ", // note\r\n\t", _ => " /* note */,\n" }, items)
            + (random.Next(4) == 0 ? "," : "");
        return kind == 0 ? $"{{{body}}}" : $"[{body}]";
    }
}
