using System.Text;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

/// <summary>No key of an earlier source shows through a stored list element that it contradicts.</summary>
public sealed class EarlierSourceTests : HostFixture
{
    private const string Users = """{"L":[{"Name":"eve","IsAdmin":true,"Password":"x"},{"Name":"bob"}]}""";

    [Theory]
    [InlineData("""["Console"]""", """[{"Name":"File"}]""", "0:Name=File", null)]
    [InlineData("""[{"Name":"File","Args":{"Path":"p"}}]""", """["Console"]""", "0=Console", "'L:0:Args:Path', 'L:0:Name'")]
    [InlineData("""[{"Name":"eve","Roles":["admin"]}]""", """[{"Name":"bob"}]""", "0:Name=bob", "'L:0:Roles:0'")]
    [InlineData("""[{"Name":"eve"},{"Name":"al","IsAdmin":true}]""", """[{"Name":"bob"}]""", "0:Name=bob", null)]
    [InlineData("""[{"Name":"eve","IsAdmin":true}]""", """[{"Name":"bob","IsAdmin":false}]""", "0:IsAdmin=False 0:Name=bob", null)]
    [InlineData("""[{"Name":"bob","On":true,"Password":"x"}]""", """[{"Name":"bob","On":"true"}]""", "0:Name=bob 0:On=true 0:Password=x", null)]
    [InlineData("""[{"Password":"x"}]""", """[{"Name":"bob"}]""", "0:Name=bob 0:Password=x", null)]
    public async Task An_element_gets_keys_only_from_one_that_does_not_contradict_it(string local, string stored, string expected, string? hidden)
    {
        await WriteAsync("/config", $$"""{"L":{{stored}}}""");

        using IHost host = Build([$$"""{"L":{{local}}}"""]);

        Assert.Equal(expected, Show(ConfigurationOf(host)));
        ConfigurationInstance instance = Assert.Single(await ConfigurationRollout.GetInstancesAsync(Writer, "/config"));
        Assert.Equal(hidden, instance.Warnings.SingleOrDefault()?.Message.Split("apply: ")[1].TrimEnd('.'));
        Assert.Equal(hidden is null ? 0 : 1, Log.Problems().Length);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_secret_from_a_source_that_agrees_applies_beside_one_that_contradicts(bool isSecretFirst)
    {
        await WriteAsync("/config", """{"L":[{"Name":"bob"}]}""");
        string[] sources = ["""{"L":[{"Password":"secret"}]}""", """{"L":[{"Name":"eve","Password":"x"}]}"""];

        using IHost host = Build(isSecretFirst ? sources : [sources[1], sources[0]]);

        Assert.Equal("0:Name=bob 0:Password=secret", Show(ConfigurationOf(host)));
    }

    [Fact]
    public async Task A_list_whose_hidden_keys_would_overwrite_defaults_is_rejected_until_it_has_those_keys()
    {
        await WriteAsync("/config", "{}");
        using IHost host = Build([Users]);

        ConfigurationInstance instance = await StoreAsync("/config", """{"L":[{"Name":"bob"}]}""");

        Assert.Equal(RolloutState.Rejected, instance.State);
        Assert.Matches("'L:0:IsAdmin', 'L:0:Password'.*Store those keys too", instance.Reason);
        Assert.Equal(["eve", "bob"], ConfigurationOf(host).GetSection("L").GetChildren().Select(static user => user["Name"]));
        Assert.Contains("'L:0:IsAdmin'", Assert.Throws<InvalidOperationException>(() => Build([Users])).Message, StringComparison.Ordinal);

        Assert.Equal(RolloutState.Applied, (await StoreAsync("/config", """{"L":[{"Name":"bob","IsAdmin":false,"Password":null}]}""")).State);
        Assert.Equal("0:IsAdmin=False 0:Name=bob", Show(ConfigurationOf(host)));
    }

    [Fact]
    public async Task A_rejected_list_applies_once_the_earlier_source_has_dropped_its_element()
    {
        await WriteAsync("/config", Users);
        await WriteAsync("/runtime", "{}");
        using IHost host = Build([], static builder => builder.AddConfiguration("/runtime", AsJson));
        Assert.Equal(RolloutState.Rejected, (await StoreAsync("/runtime", """{"L":[{"Name":"bob"}]}""")).State);

        await WriteAsync("/config", "{}");

        await UntilAsync(() => Show(ConfigurationOf(host)) == "0:Name=bob", "the list applies");
    }

    [Theory]
    [InlineData("eve", true)]
    [InlineData("bob", false)]
    public async Task A_source_without_a_host_refuses_to_read_a_hidden_key(string localName, bool fails)
    {
        await WriteAsync("/config", """{"L":[{"Name":"bob"}]}""");
        using var configuration = new ConfigurationManager();
        configuration.AddInMemoryCollection([new("L:0:Name", localName), new("L:0:IsAdmin", "true")]);

        configuration.AddCoordination(Server.ConnectionString, "/config", AsJson);

        if (fails)
            Assert.Contains("'L:0:IsAdmin'", Assert.Throws<InvalidOperationException>(() => configuration["L:0:IsAdmin"]).Message, StringComparison.Ordinal);
        else
            Assert.Equal("0:IsAdmin=true 0:Name=bob", Show(configuration));
    }

    [Fact]
    public async Task A_fallback_file_with_such_a_list_is_not_used()
    {
        await WriteAsync("/config", """{"L":[{"Name":"bob"}]}""");
        Build([], configure: source => source.FallbackFile = Fallback).Dispose();

        Assert.Throws<InvalidOperationException>(() => Build([Users], configure: source => source.FallbackFile = Fallback));
    }

    [Fact]
    public async Task An_earlier_root_rejects_a_change_that_would_show_through_a_later_one()
    {
        await WriteAsync("/config", """{"L":[{"Name":"bob","Password":"b"}]}""");
        await WriteAsync("/runtime", """{"L":[{"Name":"bob"}]}""");
        using IHost host = Build([], static builder => builder.AddConfiguration("/runtime", AsJson));

        Assert.Equal(RolloutState.Rejected, (await StoreAsync("/config", Users)).State);
        Assert.Equal("0:Name=bob 0:Password=b", Show(ConfigurationOf(host)));
    }

    [Fact]
    public async Task An_element_that_a_later_root_adds_cannot_hide_keys_of_a_dropped_one()
    {
        await WriteAsync("/config", """{"L":[]}""");
        await WriteAsync("/runtime", "{}");
        using IHost host = Build([Users], static builder => builder.AddConfiguration("/runtime", AsJson));

        Assert.Equal(RolloutState.Rejected, (await StoreAsync("/runtime", """{"L:0:Name":"al"}""")).State);
        Assert.Equal(RolloutState.Applied, (await StoreAsync("/runtime", """{"L:1:Name":"al"}""")).State);
    }

    [Fact]
    public async Task A_local_element_that_changes_later_shows_no_key()
    {
        await WriteAsync("/config", """{"L":[{"Name":"bob"}]}""");
        using IHost host = Build(["""{"L":[{"Name":"bob","IsAdmin":true}]}"""]);

        ConfigurationOf(host).Providers.First().Set("L:0:Name", "eve");

        Assert.Equal("0:Name=bob", Show(ConfigurationOf(host)));
    }

    [Fact]
    public async Task Spring_contexts_follow_the_same_rules()
    {
        await new ConfigurationWriter(Writer, "/config/application").ImportAsync(Users[..^1] + ""","F":true}""");
        var own = new ConfigurationWriter(Writer, "/config/shop");
        await own.ImportAsync("""{"L":[{"Name":"bob"}],"F":{"EnabledFor":{"0":{"Name":"Never"}}}}""");
        IConfigurationRoot root = await BuildAsync(static source => (source.Layout, source.ApplicationName) = (ConfigurationLayout.SpringCloud, "shop"));
        Assert.Equal(("0:Name=bob", null), (Show(root), root["F"]));

        await own.RemoveAsync("F");
        await own.SetAsync("L:0:Name", "eve");

        await UntilAsync(() => root["L:0:Name"] == "eve", "the change arrives");
        Assert.Equal(("0:IsAdmin=True 0:Name=eve 0:Password=x", "True"), (Show(root), root["F"]));
    }

    [Fact]
    public async Task A_flag_whose_stored_filters_hide_a_local_value_is_logged_once_without_a_warning()
    {
        const string Flags = """
            "Beta":{"EnabledFor":[{"Name":"Never"}]},"New":{"EnabledFor":[{"Name":"Never"}]}
            """;
        await WriteAsync("/config", $"{{{Flags}}}");
        using IHost host = Build(["""{"Beta":true}"""]);

        await StoreAsync("/config", $"{{{Flags},\"A\":1}}");

        Assert.Contains("'Beta'", Assert.Single(Log.GetSnapshot(), static record => record.Id.Id == 3216).Message, StringComparison.Ordinal);
        Assert.Empty(Log.Problems());
    }

    [Fact]
    public async Task A_variable_cannot_add_an_element_because_it_is_an_earlier_source()
    {
        await WriteAsync("/config", """{"L":["a","b"]}""");
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config", configure: AsJson);
        builder.Configuration.Sources.Insert(0, new MemoryConfigurationSource { InitialData = [new("L:2", "earlier")] });
        builder.Configuration.AddInMemoryCollection([new("L:3", "later")]);

        using IHost host = builder.Build();

        Assert.Equal("0=a 1=b 3=later", Show(builder.Configuration));
    }

    private static void AsJson(CoordinationConfigurationSource source) => (source.Layout, source.ConnectTimeout) = (ConfigurationLayout.JsonDocument, Hang.Limit);

    private static string Show(IConfiguration configuration) => string.Join(' ', configuration.GetSection("L").AsEnumerable(makePathsRelative: true)
        .Where(static pair => !string.IsNullOrEmpty(pair.Value)).Select(static pair => $"{pair.Key}={pair.Value}").Order(StringComparer.Ordinal));

    private IHost Build(string[] local, Action<ICoordinationBuilder>? add = null, Action<CoordinationConfigurationSource>? configure = null)
    {
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config", add, AsJson + configure);
        foreach (string json in local.Reverse())
        {
            using var stream = new MemoryStream(Encoding.UTF8.GetBytes(json));
            IEnumerable<KeyValuePair<string, string?>> keys = new ConfigurationBuilder().AddJsonStream(stream).Build().AsEnumerable();
            builder.Configuration.Sources.Insert(0, new MemoryConfigurationSource { InitialData = [.. keys.Where(static pair => pair.Value is not null)] });
        }

        return builder.Build();
    }

    private async Task<ConfigurationInstance> StoreAsync(string root, string json)
    {
        ConfigurationRollout rollout = await ConfigurationRollout.BeginAsync(Writer, root);
        await WriteAsync(root, json);
        return Assert.Single(await rollout.WaitAsync(Hang.Limit));
    }
}
