using System.Text;
using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;

namespace Coordination.Cli.Tests.Settings;

public sealed class ConfigCommandTests : IAsyncLifetime
{
    private const string AwkwardFile = """
        // A comment before the document.
        {
          "Prices": { "Vat": 19.0, "Enabled": true, "Currency": "€", },
          "Logging": { "LogLevel": { "Microsoft.AspNetCore": "Warning" } },
          "Hosts": ["a", { "Name": "b" }, null],
          "Empty": "", "Null": null, "NoItems": [], "NoMembers": {},
          "Routes": { "/api/v1": 1, "https://host/": 2, "..": 3, "": 4, "😀": 5, "a%2Fb": 6, "a[0]": 7, "tab\t": 8 },
          "Both": "value", "Both:Child": "child", "Blank": "", "Blank:Child": "child",
          "Text": "\ufeffline 1\r\nline 2 "
        }
        """;

    private TestTool _tool = null!;

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Theory]
    [InlineData(ConfigurationLayout.KeyPerZnode)]
    [InlineData(ConfigurationLayout.JsonDocument)]
    [InlineData(ConfigurationLayout.SpringCloud)]
    public async Task After_a_JSON_import_an_application_and_the_config_get_command_see_the_same_keys_as_AddJsonStream(ConfigurationLayout layout)
    {
        string[] options = ["--root", "/apps/orders", "--layout", layout.ToString()];
        await ConfigAsync(["set", "Prices:Vat", "7", .. options]);
        using var application = (ConfigurationRoot)await Task.Run(() => new ConfigurationBuilder().AddCoordination(
            _tool.Server.ConnectionString,
            "/apps/orders",
            source => (source.Layout, source.ReloadDelay, source.ConnectTimeout) = (layout, TimeSpan.Zero, Hang.Limit)).Build());
        IConfigurationRoot expected = new ConfigurationBuilder().AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(AwkwardFile))).Build();

        _tool.WithInput(AwkwardFile);
        await ConfigAsync(["import", "-", "--allow-mixed-shape", .. options]);
        await AssertAllAgreeAsync();
        _tool.WithInput(AwkwardFile);
        Assert.Empty((await ConfigAsync(["diff", "-", .. options])).Output);

        (string, string?)[] edits = [("PRICES:vat", "21"), ("routes:/API/v1", "x"), ("Both", null), ("Null", "set"), ("Hosts", "")];
        foreach ((string key, string? value) in edits)
        {
            await ConfigAsync(["set", key, value ?? "--null", .. options]);
            expected[key] = value;
            await AssertAllAgreeAsync();
        }

        async Task AssertAllAgreeAsync()
        {
            var shown = (await ConfigAsync(["get", "--json", .. options])).Json.Deserialize<Dictionary<string, string?>>()!;
            Assert.True(shown.Remove("$lists:Hosts"));
            shown = shown.Where(static pair => !pair.Key.StartsWith("$lists:", StringComparison.Ordinal)).ToDictionary(StringComparer.Ordinal);
            Assert.Equal(Dump(expected), Dump(new ConfigurationBuilder().AddInMemoryCollection(shown).Build()));
            await Eventually.HoldsAsync(() => Dump(application).SequenceEqual(Dump(expected)), () => string.Join('\n', Dump(application)));
        }
    }

    [Fact]
    public async Task Setting_a_key_in_different_letter_cases_updates_the_same_znode()
    {
        await ConfigAsync("set", "Prices:Vat", "19");
        await ConfigAsync("set", "prices:VAT", "-21");
        await ConfigAsync("set", "PRICES:Currency", "EUR");

        Assert.Equal(["Currency", "Vat"], (await _tool.Client.GetChildrenAsync("/config/Prices")).Names.Order(StringComparer.Ordinal));
        Assert.Equal("-21", (await ConfigAsync("get", "prices:vat")).Output);
        Assert.Equal(["Prices:Currency=EUR", "Prices:Vat=-21"], (await ConfigAsync("get", "prices")).Lines);
        (await _tool.RunAsync("config", "get", "Price")).Expect(ExitCodes.NotFound, "'Price' is not set");
        (await _tool.RunAsync("config", "get", "--root", "/other")).Expect(ExitCodes.NotFound, "/other");
        (await _tool.RunAsync("config", "set", "Prices:Vat")).Expect(ExitCodes.Usage, "exactly one");
    }

    [Fact]
    public async Task Import_is_one_transaction_and_removes_keys_only_when_asked()
    {
        await ImportAsync("""{"Old": {"Deep": {"Key": 1}}, "Hosts": ["a", "b"], "Same": 1}""");
        const string Next = """{"Hosts": ["c"], "Same": 1, "New": {"Password": "hunter2"}}""";

        CommandResult dry = await ImportAsync(Next, "--prune", "--dry-run");
        Assert.Equal(["~ Hosts:0", "- Hosts:1", "+ New:Password", "- Old:Deep:Key"], dry.Lines);
        Assert.Null(await _tool.Client.ExistsAsync("/config/New"));
        CommandResult diff = (await _tool.WithInput(Next).RunAsync("config", "diff", "-")).Expect(ExitCodes.CheckFailed);
        Assert.Equal(["- Hosts:0=a", "+ Hosts:0=c", "- Hosts:1=b", "+ New:Password=hunter2", "- Old:Deep:Key=1"], diff.Lines);

        (await ImportAsync(Next)).Expect(ExitCodes.Success, "Kept 1 key ");
        Assert.Equal(
            (await _tool.Client.ExistsAsync("/config/Hosts/0"))!.Value.Mzxid, (await _tool.Client.ExistsAsync("/config/New/Password"))!.Value.Czxid);

        await ImportAsync(Next, "--prune", "--yes");
        Assert.Equal(["Hosts:0=c", "New:Password=hunter2", "Same=1"], (await ConfigAsync("get")).Lines);
    }

    [Theory]
    [InlineData("keys")]
    [InlineData("json")]
    [InlineData("spring")]
    public async Task Importing_a_JSON_array_replaces_the_whole_stored_array(string layout)
    {
        await ImportAsync("""{"A": ["a", "b", "c"], "B": {"C": [{"x": 1, "y": [1, 2]}], "D": 1}, "E": [1], "F": [1]}""", "--layout", layout);

        await ImportAsync("""{"a": ["a", "c"], "B:C": [{"y": [3]}], "E": []}""", "--layout", layout);

        Assert.Equal(
            ["A:0=a", "A:1=c", "B:C:0:y:0=3", "B:D=1", "E", "F:0=1"],
            (await ConfigAsync("get", "--layout", layout)).Lines.Select(static line => line.TrimEnd('=')));
    }

    [Fact]
    public async Task Configuration_key_that_is_nested_too_deeply_is_rejected()
    {
        string key = string.Join(':', Enumerable.Repeat("a", 50_000));

        (await _tool.WithInput($$"""{"{{key}}": 1}""").RunAsync("config", "import", "-")).Expect(ExitCodes.Usage, "100 levels");
        (await _tool.RunAsync("config", "set", key, "1")).Expect(ExitCodes.Usage, "100 levels");
    }

    [Fact]
    public async Task Import_with_prune_asks_for_confirmation_before_it_removes_keys()
    {
        await ImportAsync("""{"Vat": 19}""", "--root", "/config/billing");

        CommandResult result = await _tool.WithInput("""{"Vat": 21}""").RunAsync("config", "import", "-", "--prune");

        result.Expect(ExitCodes.Declined, "Remove 1 key under /config (billing:Vat)");
        Assert.Equal(["billing:Vat=19"], (await ConfigAsync("get")).Lines);
    }

    [Theory]
    [InlineData("Prices__Vat")]
    [InlineData("prices.vat")]
    [InlineData("Prices/Vat")]
    public async Task Setting_a_key_that_differs_from_an_existing_key_only_in_separators_prints_a_warning(string key)
    {
        await ConfigAsync("set", "Prices:Vat", "19");

        (await ConfigAsync("set", key, "21")).Expect(ExitCodes.Success, "'Prices:Vat' is unchanged");
        Assert.DoesNotContain("warning", (await ConfigAsync("set", "Prices:Vat", "7")).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("config import -")]
    [InlineData("config set Key --file -")]
    public async Task A_config_command_inside_the_shell_cannot_read_from_standard_input(string line) =>
        (await _tool.WithInput($"{line}\n").RunAsync("shell")).Expect(ExitCodes.Usage, "Name a file");

    [Theory]
    [InlineData("Same", "2")]
    [InlineData("Section:Added", "1")]
    public async Task Import_changes_nothing_if_a_key_is_modified_after_it_was_read(string key, string value)
    {
        await ImportAsync("""{"Same": 1, "Section": {"Key": 1}}""");
        await using var proxy = FaultProxy.Start(_tool.Server.ConnectionString);
        using var edited = new ManualResetEventSlim();
        var committing = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        proxy.Filter = frame =>
        {
            if (frame.Direction == FrameDirection.ToServer && frame.Body.Span.IndexOf("new value"u8) >= 0 && committing.TrySetResult())
                edited.Wait(Hang.Limit);
            return FrameVerdict.Forward;
        };
        RunningCommand import = _tool.WithInput("""{"Same": 1, "Section": {"Key": "new value"}}""")
            .Start("config", "import", "-", "--prune", "--server", proxy.ConnectionString);

        await committing.Task.WaitAsync(Hang.Limit);
        await ConfigAsync("set", key, value);
        edited.Set();

        (await import.WaitAsync()).Expect(ExitCodes.Conflict, "Nothing was changed");
        Assert.Equal("1", (await ConfigAsync("get", "Section:Key")).Output);
    }

    [Theory]
    [InlineData("keys")]
    [InlineData("json")]
    public async Task Concurrent_set_commands_lose_no_update(string layout)
    {
        await Task.WhenAll(Enumerable.Range(0, 5).Select(i => ConfigAsync("set", $"{(i % 2 == 0 ? "a" : "A")}:k{i}", "v", "--layout", layout)));

        CommandResult all = await ConfigAsync("get");
        Assert.Equal((5, ""), (all.Lines.Length, all.Error));
    }

    [Theory]
    [InlineData("--prune")]
    [InlineData("--dry-run")]
    public async Task Import_of_a_file_too_large_for_one_transaction_is_rejected(string option)
    {
        string file = JsonSerializer.Serialize(new { A = new string('a', 600_000), B = new string('b', 600_000) });

        (await _tool.WithInput(file).RunAsync("config", "import", "-", option)).Expect(ExitCodes.Rejected, "Nothing was changed");

        Assert.Null(await _tool.Client.ExistsAsync("/config"));
    }

    [Theory]
    [InlineData("utf-8", true)]
    [InlineData("utf-16", true)]
    [InlineData("utf-16BE", true)]
    [InlineData("utf-8", false)]
    public async Task Import_reads_UTF8_and_the_encoding_that_a_byte_order_mark_names(string name, bool hasMark)
    {
        var encoding = Encoding.GetEncoding(name);
        byte[] mark = hasMark ? encoding.GetPreamble() : [];
        await File.WriteAllBytesAsync(
            _tool.Directory.Combine("a b.json"), [.. mark, .. encoding.GetBytes("{\r\n \"Größe\": \"é\", // c\r\n}\r\n")]);

        await ConfigAsync("import", "a b.json");

        Assert.Equal(["Größe=é"], (await ConfigAsync("get")).Lines);
    }

    [Theory]
    [InlineData("{\"a\": 1,\n\"b\": hunter2}", "line 2")]
    [InlineData("{\"a\": \"hunter2\", \"A\": 2}", "duplicate key")]
    [InlineData("[\"hunter2\"]", "must be an object")]
    [InlineData("", "is empty")]
    public async Task Import_rejects_an_invalid_file_without_printing_its_values(string file, string reason)
    {
        CommandResult result = (await _tool.WithInput(file).RunAsync("config", "import", "-", "--prune")).Expect(ExitCodes.Usage, reason);

        Assert.DoesNotContain("hunter2", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Damaged_JSON_document_is_reported_and_only_an_import_with_prune_replaces_it()
    {
        await _tool.Client.CreateAsync("/config", "{\"a\": "u8.ToArray());

        (await _tool.RunAsync("config", "get")).Expect(ExitCodes.DataRefused, "not valid JSON");
        (await _tool.RunAsync("config", "set", "a", "1")).Expect(ExitCodes.DataRefused, "--prune");
        await ImportAsync("""{"a": 1} // kept""", "--prune");

        Assert.Equal("""{"a": 1} // kept""", (await _tool.Client.TryGetAsync("/config"))!.ReadText());
    }

    [Fact]
    public async Task Editing_a_compressed_JSON_document_keeps_it_compressed()
    {
        await _tool.Client.CreateAsync("/config", ZnodeData.Gzip("""{"a": 1}"""u8.ToArray()));

        await ConfigAsync("set", "a", "2");

        Assert.Equal(ZnodeData.Gzip("""{"a": 2}"""u8.ToArray()).ToArray(), (await _tool.Client.TryGetAsync("/config"))!.Data.ToArray());
    }

    [Fact]
    public async Task With_the_Spring_layout_changes_are_written_to_the_most_specific_context()
    {
        await _tool.Client.CreateOrSetAsync("/config/application/db.url", "shared");
        await _tool.Client.CreateOrSetAsync("/config/orders,prod/db.pool", "5");
        string[] context = ["--application", "orders", "--profile", "prod"];

        await ImportAsync("""{"db": {"pool": 9}}""", ["--prune", .. context]);

        Assert.Equal("9", (await _tool.Client.TryGetAsync("/config/orders,prod/db.pool"))!.ReadText());
        Assert.Equal(["db:pool=9", "db:url=shared"], (await ConfigAsync(["get", .. context])).Lines);
    }

    [Fact]
    public async Task Rm_deletes_emptied_sections_and_asks_before_deleting_a_whole_section()
    {
        await ImportAsync("""{"A": {"B": {"C": 1}}, "D": {"E": 1, "x/y": 2}, "F": 1}""");

        await ConfigAsync("rm", "a:b:c");
        (await _tool.RunAsync("config", "rm", "D")).Expect(ExitCodes.Declined, "2 keys");
        await ConfigAsync("rm", "D", "--yes");

        Assert.Equal(["F"], (await _tool.Client.GetChildrenAsync("/config")).Names);
    }

    [Fact]
    public async Task New_keys_inherit_the_ACL_of_their_section_even_under_a_new_chroot()
    {
        _tool.Variables["COORDINATION_SERVER"] += "/shop";
        await ConfigAsync("set", "A", "1", "--root", "/");
        Acl[] acl = [new(Permissions.All, "ip", "127.0.0.1")];
        await _tool.Client.CreateAsync("/shop/config", options: new() { Acl = acl });

        _tool.WithInput("secret\r\n");
        await ConfigAsync("set", "Db:Password", "--file", "-");

        Assert.Equal(acl, (await _tool.Client.GetAclAsync("/shop/config/Db/Password")).Entries);
        Assert.Equal(["A=1", "config:Db:Password=secret"], (await ConfigAsync("get", "--root", "/")).Lines);
    }

    [Theory]
    [InlineData("", "-")]
    [InlineData("", "value.txt")]
    [InlineData("\ufeff", "value.txt")]
    [InlineData("\n", "-")]
    [InlineData("\ufeff\r\n", "value.txt")]
    public async Task A_file_without_a_value_is_refused_but_an_empty_argument_is_stored(string text, string file)
    {
        await ConfigAsync("set", "Db:Password", "secret");
        await File.WriteAllTextAsync(_tool.Directory.Combine("value.txt"), text);

        (await _tool.WithInput(text).RunAsync("config", "set", "Db:Password", "--file", file)).Expect(ExitCodes.Usage, "is empty");

        Assert.Equal(["Db:Password=secret"], (await ConfigAsync("get")).Lines);
        await ConfigAsync("set", "Db:Password", "");
        Assert.Equal(["Db:Password="], (await ConfigAsync("get")).Lines);
    }

    [Theory]
    [InlineData("keys", "true", "true", false)]
    [InlineData("keys", "FALSE", "false", false)]
    [InlineData("json", "true", "true", false)]
    [InlineData("spring", "false", "false", false)]
    [InlineData("keys", "true", "false", true)]
    [InlineData("json", "false", "true", true)]
    [InlineData("keys", "true", "\"TRUE\"", true)]
    [InlineData("keys", "yes", "\"Yes\"", true)]
    public async Task A_Boolean_in_a_file_equals_each_stored_spelling_of_it(string layout, string stored, string literal, bool differs)
    {
        string file = $$"""{"S": {"X": {{literal}} } }""";
        string[][] writes = [["import", "-"], ["import", "-", "--prune"], ["set", "S", $$"""{"X": {{literal}} }""", "--section"]];
        foreach (string[] write in writes)
        {
            await ConfigAsync("set", "S:X", stored, "--layout", layout);
            (await DiffAsync()).Expect(differs ? ExitCodes.CheckFailed : ExitCodes.Success);

            CommandResult written = await _tool.WithInput(file).SucceedAsync(["config", .. write, "--layout", layout]);

            Assert.Equal(differs, written.Output.Contains("~ S:X", StringComparison.Ordinal));
            (await DiffAsync()).Expect(ExitCodes.Success);
        }

        Task<CommandResult> DiffAsync() => _tool.WithInput(file).RunAsync("config", "diff", "-", "--layout", layout);
    }

    [Fact]
    public async Task Watch_prints_each_transaction_as_one_event()
    {
        await ImportAsync("""{"A": 1, "B": 1}""");
        RunningCommand watch = _tool.Start("config", "watch", "--json");
        await watch.WaitForAsync("added");

        await ImportAsync("""{"A": 2, "C": 3}""", "--prune", "--yes");
        await watch.WaitForAsync("removed");

        string[] events = (await watch.InterruptAsync()).Lines;
        Assert.Equal(2, events.Length);
        Assert.Equal(
            ["changed A", "removed B", "added C"],
            JsonSerializer.Deserialize<JsonElement>(events[1]).GetProperty("changes").EnumerateArray()
                .Select(static change => $"{change.GetProperty("change")} {change.GetProperty("key")}"));
    }

    /// <summary>Lists every key and section, including keys whose value is null.</summary>
    private static string[] Dump(IConfiguration configuration) =>
    [
        .. configuration.AsEnumerable().Select(static pair => $"{pair.Key.ToUpperInvariant()}={pair.Value ?? "(null)"}")
            .Order(StringComparer.Ordinal),
    ];

    private Task<CommandResult> ConfigAsync(params string[] arguments) => _tool.SucceedAsync(["config", .. arguments]);

    private Task<CommandResult> ImportAsync(string file, params string[] options) =>
        _tool.WithInput(file).SucceedAsync(["config", "import", "-", .. options]);
}
