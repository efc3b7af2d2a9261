using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Cli.Tests.Settings;

/// <summary>A list that was stored whole drops the other elements of earlier sources. A single key overrides only itself.</summary>
public sealed class WholeListTests : IAsyncLifetime
{
    private static readonly Dictionary<string, string?> Local = new(StringComparer.Ordinal)
    {
        ["L:0"] = "x",
        ["L:1"] = "y",
        ["L:2"] = "z",
        ["N:0:Secret"] = "s",
        ["N:0:Tags:0"] = "t",
        ["N:0:Tags:1"] = "u",
        ["N:1:Secret"] = "r",
    };

    private TestTool _tool = null!;

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    /// <summary>Each step is a command, and after the arrow the elements of L that the application then reads.</summary>
    [Theory]
    [InlineData("set L [1,2] --section > 1 2; set L:0 3 > 3 2; set L:4 5 > 3 2 5; rm L:0 > 2 5; set L:0 6 > 6 2 5; rm L --yes > x y z; set L:0 7 > 7 y z")]
    [InlineData("set L [1] --section > 1; rm L:0 > ; set Other 1 > ; set L:0 2 > 2; set L [] --section > ; set L v > x y z; set L  > x y z")]
    [InlineData("set L:0 1 > 1 y z; set L [1] --section > 1; revert 2 > 1 y z; revert 3 > 1; rollback 1 > 1 y z; rollback 2 > 1")]
    [InlineData("set L  > x y z; set L [] --section > ; set L {\"1\":2} --section > x 2 z; set L --null > x 2 z")]
    [InlineData("import {\"L\":[1,2]} > 1 2; import {\"L:0\":3} > 3 2; import {\"l\":[]} > ; import {\"L:0\":4} --prune --yes > 4 y z")]
    public async Task A_list_ends_where_it_was_stored_until_it_is_removed(string steps)
    {
        foreach (ConfigurationLayout layout in Enum.GetValues<ConfigurationLayout>())
        {
            string name = layout switch { ConfigurationLayout.JsonDocument => "json", ConfigurationLayout.SpringCloud => "spring", _ => "keys" };
            foreach (string[] step in steps.Split("; ").Select(static step => step.Split(" > ")))
            {
                await SucceedAsync($"{step[0]} --root /{name} --layout {name}");
                using ConfigurationRoot read = Load($"/{name}", source => source.Layout = layout);

                Assert.Equal($"{name} {step[0]}: {step[1]}", $"{name} {step[0]}: {ElementsOf(read)}");
                Assert.Equal(step[1].Contains('z') ? "z" : null, read["L:2"]);
            }
        }
    }

    [Theory]
    [InlineData("""[{"Tags":["t"]}]""", "N:0:Secret=s N:0:Tags:0=t")]
    [InlineData("""[{"Tags":[]}]""", "N:0:Secret=s")]
    [InlineData("""[{"Host":"h"}]""", "N:0:Host=h N:0:Secret=s N:0:Tags:0=t N:0:Tags:1=u")]
    public async Task Keys_inside_an_element_merge_and_a_nested_list_ends(string list, string expected)
    {
        await SucceedAsync($"set N {list} --section");
        using ConfigurationRoot read = Load("/config");

        Assert.Equal(expected, string.Join(' ', read.GetSection("N").AsEnumerable()
            .Where(static pair => !string.IsNullOrEmpty(pair.Value)).Select(static pair => $"{pair.Key}={pair.Value}").Order(StringComparer.Ordinal)));
        Assert.False(read.GetSection("N:1").Exists());
        Assert.Null(read["N:1:Secret"]);
        Assert.Equal(["L", "N"], read.GetChildren().Select(static section => section.Key));
    }

    [Fact]
    public async Task Storing_the_same_elements_whole_reaches_live_options_and_the_fallback_file()
    {
        string file = _tool.Directory.Combine("fallback.json");
        string wait = $"--wait {(int)Hang.Limit.TotalSeconds}s";
        await SucceedAsync("set L:0 1");
        using (IHost host = Build(source => source.FallbackFile = file))
        {
            IOptionsMonitor<Lists> options = host.Services.GetRequiredService<IOptionsMonitor<Lists>>();
            Assert.Equal(["1", "y", "z"], options.CurrentValue.L);

            CommandResult result = await SucceedAsync($"set L [1] --section {wait}");

            Assert.Equal(["~ L"], result.Lines);
            Assert.DoesNotContain("warning", result.Error, StringComparison.Ordinal);
            Assert.Equal(["1"], options.CurrentValue.L);
        }

        await _tool.Client.DeleteRecursiveAsync("/config");
        using IHost restarted = Build(source => source.FallbackFile = file);
        Assert.Equal(["1"], restarted.Services.GetRequiredService<IOptionsMonitor<Lists>>().CurrentValue.L);
    }

    [Fact]
    public async Task A_later_source_can_add_an_element_that_keeps_its_defaults()
    {
        await SucceedAsync("""set N [{"Port":1}] --section""");
        using var configuration = new ConfigurationManager();
        configuration.AddInMemoryCollection(Local).AddCoordination(_tool.Server.ConnectionString, "/config", static source => source.ConnectTimeout = Hang.Limit)
            .AddInMemoryCollection([new("N:2:Secret", "later")]);

        Assert.Equal([("s", 1), ("later", 25)], configuration.GetSection("N").Get<Node[]>()!.Select(static node => (node.Secret, node.Port)));
    }

    [Fact]
    public async Task A_Spring_context_ends_the_list_of_an_earlier_context()
    {
        var source = new CoordinationConfigurationSource { Layout = ConfigurationLayout.SpringCloud, ApplicationName = "shop" };
        var own = new ConfigurationWriter(_tool.Client, source);
        await SucceedAsync("set L [1,2] --section --layout spring");
        using ConfigurationRoot read = Load("/config", configured => (configured.Layout, configured.ApplicationName) = (source.Layout, "shop"));

        await ExpectAsync(own.SetAsync("L:0", "3"), "3 2");
        await ExpectAsync(own.ImportAsync("""{"L": [3]}"""), "3");
        await ExpectAsync(own.ImportAsync("""{"L": []}"""), "");
        await ExpectAsync(own.RemoveAsync("L"), "1 2");

        async Task ExpectAsync(Task change, string elements)
        {
            await change;
            await Eventually.HoldsAsync(() => Task.FromResult(ElementsOf(read) == elements), () => $"'{ElementsOf(read)}' is not '{elements}'.");
        }
    }

    [Theory]
    [InlineData("L:0", "1", "1")]
    [InlineData("L", "", "")]
    [InlineData("L:1", "1", "x 1 z")]
    public async Task A_section_from_code_is_a_whole_list_if_it_is_numbered_from_zero(string key, string value, string expected)
    {
        var writer = new ConfigurationWriter(_tool.Client, "/config");

        await writer.CommitAsync((await writer.ReadAsync()).PlanSetSection("L", new Dictionary<string, string?>(StringComparer.Ordinal) { [key] = value }));

        using ConfigurationRoot read = Load("/config");
        Assert.Equal(expected, ElementsOf(read));
    }

    [Theory]
    [InlineData("keys")]
    [InlineData("json")]
    public async Task An_export_keeps_a_list_whole_and_a_diff_shows_one_that_is_stored_as_keys(string layout)
    {
        await SucceedAsync($"set L:0 1 --layout {layout}");
        Assert.Contains("whole list", (await RunAsync("diff {\"L\":[1]}")).Expect(ExitCodes.CheckFailed).Output, StringComparison.Ordinal);
        await SucceedAsync("import {\"L\":[1]}");
        await SucceedAsync("diff {\"L\":[1]}");
        Assert.Equal(["L:0=1"], (await RunAsync("get L")).Lines);

        string export = string.Concat((await RunAsync("get --json")).Output.Where(static c => !char.IsWhiteSpace(c)));
        await SucceedAsync($"diff {export}");
        await SucceedAsync($"import {export} --root /copy");

        using ConfigurationRoot read = Load("/copy");
        Assert.Equal("1", ElementsOf(read));
    }

    [Fact]
    public async Task Undoing_one_list_keeps_the_lists_that_were_stored_later()
    {
        var writer = new ConfigurationWriter(_tool.Client, "/config");
        ConfigurationCommit first = await writer.ImportAsync("""{"A": [1]}""");
        await SucceedAsync("set B [1] --section");
        await SucceedAsync("set L [1] --section");

        await SucceedAsync("revert 2");
        await writer.UndoAsync(first);

        using ConfigurationRoot read = Load("/config");
        Assert.Equal(("1", null, null), (ElementsOf(read), read["A:0"], read["B:0"]));
        await SucceedAsync("diff {\"L\":[1]}");
    }

    [Theory]
    [InlineData("set a/b 1; set a/b 2; set a/b 3")]
    [InlineData("set L [1] --section; rm L --yes; set L:0 --null")]
    public async Task An_undo_still_fails_if_the_same_extra_key_has_changed(string steps)
    {
        foreach (string step in steps.Split("; "))
            await SucceedAsync(step);

        (await RunAsync("revert 2")).Expect(ExitCodes.Conflict);
    }

    /// <summary>Older versions stop at an unknown child of a list, and keep only the null entries of :extra-keys where they are.</summary>
    [Fact]
    public async Task The_znodes_of_a_whole_list_are_those_of_its_keys_and_one_null_entry()
    {
        await SucceedAsync("import {\"L\":[1],\"E\":[]}");

        Assert.Equal(["0"], (await _tool.Client.GetChildrenAsync("/config/L")).Names);
        Assert.Equal("", await TextOfAsync("/config/E"));
        Assert.Equal("{\n  \"$lists:E\": null,\n  \"$lists:L\": null\n}\n", await TextOfAsync("/config/:extra-keys"));
    }

    [Fact]
    public async Task A_document_has_an_array_only_for_a_whole_list()
    {
        await _tool.Client.CreateOrSetAsync("/config", """{"A": [1, 2], "B": {"0": 1}, "E": [ ]}""");
        foreach (string step in (string[])["rm A:0", "set A:0 3", "set B [1] --section", "set C [] --section"])
            await SucceedAsync(step);

        Assert.Equal("""{"A":[3,2],"B":[1],"E":[],"C":[]}""", string.Concat((await TextOfAsync("/config")).Where(static c => c != ' ')));
    }

    private static string ElementsOf(ConfigurationRoot configuration) =>
        string.Join(' ', configuration.GetSection("L").GetChildren().Select(static element => element.Value));

    private async Task<string> TextOfAsync(ZnodePath path) => System.Text.Encoding.UTF8.GetString((await _tool.Client.TryGetAsync(path))!.Data.Span);

    private ConfigurationRoot Load(string root, Action<CoordinationConfigurationSource>? configure = null) => (ConfigurationRoot)new ConfigurationBuilder()
        .AddInMemoryCollection(Local)
        .AddCoordination(_tool.Server.ConnectionString, root,
            configure + (static source => (source.ConnectTimeout, source.ReloadDelay) = (Hang.Limit, TimeSpan.Zero)))
        .Build();

    private IHost Build(Action<CoordinationConfigurationSource> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "shop" });
        builder.Configuration.Sources.Add(new MemoryConfigurationSource { InitialData = Local });
        builder.Services.AddCoordination(_tool.Server.ConnectionString).UseTestClock()
            .AddConfiguration("/config", configure + (static source => source.ConnectTimeout = Hang.Limit))
            .AddLiveOptions<Lists>("L", static (section, lists) => lists.L = section.Get<string[]>() ?? []);
        return builder.Build();
    }

    private async Task<CommandResult> SucceedAsync(string command) => (await RunAsync(command)).Expect(ExitCodes.Success);

    /// <summary>The document of an import or a diff goes to standard input.</summary>
    private Task<CommandResult> RunAsync(string command) => command.Split(' ') is [("import" or "diff") and var verb, var json, .. var rest]
        ? _tool.WithInput(json).RunAsync(["config", verb, "-", .. rest])
        : _tool.RunAsync(["config", .. command.Split(' ')]);

    public sealed class Lists
    {
        public IReadOnlyList<string> L { get; set; } = [];
    }

    public sealed class Node
    {
        public string? Secret { get; set; }

        public int Port { get; set; } = 25;
    }
}
