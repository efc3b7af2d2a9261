using System.Collections.Concurrent;
using System.Text;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes.Tests;

/// <summary>A plain builder, which hides its providers from each other, combines list elements as a host does.</summary>
public sealed class PlainBuilderTests : HostFixture
{
    private const string Bob = """{"L":[{"Name":"bob"}]}""";
    private const string BobWithRole = """{"L":[{"Name":"bob","Roles":["own"]}]}""";
    private const string Eve = """{"L":[{"Name":"eve","Roles":["admin"]}]}""";

    [Theory]
    [InlineData("file")]
    [InlineData("stream")]
    [InlineData("memory")]
    [InlineData("chain")]
    [InlineData("root")]
    public async Task An_element_gets_keys_only_from_one_that_does_not_contradict_it(string kind)
    {
        await WriteAsync("/config", Bob);

        Assert.Equal("0:Name=bob 0:Password=x", await ReadAsync("""{"L":[{"Name":"bob","Password":"x"}]}"""));
        Assert.Equal("0:Name=bob", await ReadAsync("""{"L":[{"Name":"eve","Roles":["admin"]}]}"""));
        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => ReadAsync("""{"L":[{"Name":"eve","Password":"x"}]}"""));
        Assert.Contains("'L:0:Password'", refusal.Message, StringComparison.Ordinal);

        async Task<string> ReadAsync(string local)
        {
            await File.WriteAllTextAsync(Fallback, local);
            await WriteAsync("/earlier", local);
            using var inner = (ConfigurationRoot)new ConfigurationBuilder().AddJsonFile(Fallback).Build();
            var builder = new ConfigurationBuilder();
            using ConfigurationRoot root = Build(kind switch
            {
                "file" => builder.AddJsonFile(Fallback),
                "stream" => builder.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(local))),
                "memory" => builder.AddInMemoryCollection(inner.AsEnumerable().Where(static pair => pair.Value is not null)),
                "chain" => builder.AddConfiguration(inner),
                _ => builder.Add(Stored("/earlier")),
            });
            return Show(root);
        }
    }

    [Fact]
    public async Task After_an_unknown_source_a_list_of_objects_is_rejected_and_the_source_is_built_once()
    {
        await WriteAsync("/config", """{"A":1,"L":["bob"]}""");
        var vault = new Vault();
        using ConfigurationRoot root = Build(new ConfigurationBuilder().Add(vault));
        Assert.Equal(("0=bob", null, "vault"), (Show(root), root["L:0:Password"], root["Other"]));

        await WriteAsync("/config", """{"A":2,"L":[{"Name":"bob"}]}""");

        await UntilAsync(() => HostConfiguration.FindIn(root).Single().IsStale, "the change is rejected");
        Assert.Equal(("0=bob", "1", 1), (Show(root), root["A"], vault.Builds));
        Exception refusal = Assert.Throws<InvalidOperationException>(() => Build(new ConfigurationBuilder().Add(vault)));
        Assert.Matches("'L'.*Vault.*ConfigurationManager", refusal.Message);
    }

    [Fact]
    public async Task An_unknown_source_that_comes_later_adds_its_keys()
    {
        await WriteAsync("/config", Bob);
        var vault = new Vault();

        using var root = (ConfigurationRoot)new ConfigurationBuilder().AddEnvironmentVariables().AddCommandLine(["--L:0:Role=reader"])
            .Add(Stored("/config")).Add(vault).Build();

        Assert.Equal(("0:Name=eve 0:Password=x 0:Role=reader", 1), (Show(root), vault.Builds));
    }

    [Fact]
    public async Task A_file_that_does_not_reload_counts_as_the_application_read_it()
    {
        await WriteAsync("/config", "{}");
        await File.WriteAllTextAsync(Fallback, """{"L":[{"Name":"eve","Roles":["admin"]}]}""");
        using ConfigurationRoot root = Build(new ConfigurationBuilder().AddJsonFile(Fallback));
        await File.WriteAllTextAsync(Fallback, """{"L":[{"Name":"bob","Roles":["reader"]}]}""");

        await WriteAsync("/config", Bob);
        await UntilAsync(() => root["L:0:Name"] == "bob", "the list applies");
        Assert.Equal(("0:Name=bob", null), (Show(root), root["L:0:Roles:0"]));

        root.Reload();
        Assert.Equal("0:Name=bob 0:Roles:0=reader", Show(root));
    }

    [Fact]
    public async Task An_earlier_root_rejects_a_change_that_would_show_through_a_later_one()
    {
        await WriteAsync("/earlier", "{}");
        await WriteAsync("/config", Bob);
        using ConfigurationRoot root = Build(new ConfigurationBuilder().Add(Stored("/earlier")));

        await WriteAsync("/earlier", """{"A":1,"L:0:Name":"eve","L:0:Password":"x"}""");

        await UntilAsync(() => HostConfiguration.FindIn(root).First().IsStale, "the change is rejected");
        Assert.Equal(("0:Name=bob", null), (Show(root), root["A"]));
    }

    [Fact]
    public async Task A_later_source_can_supply_the_key_of_a_contradicting_element()
    {
        await WriteAsync("/config", Bob);

        using var root = (ConfigurationRoot)new ConfigurationBuilder().AddCommandLine(["--L:0:Name=eve", "--L:0:Password=x"]).Add(Stored("/config"))
            .AddInMemoryCollection([new("L:0:Password", "own")]).Build();

        Assert.Equal("0:Name=bob 0:Password=own", Show(root));
    }

    [Theory]
    [InlineData("{}", Eve, null)]
    [InlineData(Eve, "{}", null)]
    [InlineData(BobWithRole, Eve, null)]
    [InlineData(Eve, BobWithRole, "own")]
    [InlineData(BobWithRole, """{"L":[{"Name":"bob","Roles":["new"]}]}""", "new")]
    public async Task The_first_listener_of_a_file_that_reloads_sees_the_right_element(string before, string after, string? role)
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, before);
        using ConfigurationRoot root = Build(new ConfigurationBuilder().AddJsonFile(Fallback));
        await File.WriteAllTextAsync(Fallback, after);
        ConcurrentQueue<string?> seen = [];
        using IDisposable listener = ChangeToken.OnChange(root.GetReloadToken, () => seen.Enqueue(root["L:0:Roles:0"]));

        root.Providers.First().Load();

        Assert.Equal(role, seen.First());
    }

    [Fact]
    public async Task A_key_stays_hidden_between_the_load_of_the_copy_and_that_of_the_file()
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, Eve);
        using ConfigurationRoot root = Build(new ConfigurationBuilder().AddJsonFile(Fallback));
        await File.WriteAllTextAsync(Fallback, "{}");
        FileConfigurationSource source = ((FileConfigurationProvider)root.Providers.First()).Source;

        source.FileProvider!.GetFileInfo(source.Path!);

        Assert.Empty(root.GetSection("L:0:Roles").GetChildren());
        Assert.Null(root["L:0:Roles:0"]);
    }

    [Fact]
    public async Task A_second_build_does_not_change_the_first()
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, BobWithRole);
        IConfigurationBuilder builder = new ConfigurationBuilder().AddJsonFile(Fallback);
        using ConfigurationRoot first = Build(builder);
        await File.WriteAllTextAsync(Fallback, Eve);

        using var second = (ConfigurationRoot)builder.Build();

        Assert.Equal(("0:Name=bob 0:Roles:0=own", "0:Name=bob"), (Show(first), Show(second)));
    }

    [Fact]
    public async Task A_file_source_that_reads_by_itself_counts_as_unknown()
    {
        await WriteAsync("/config", Bob);

        Exception refusal = Assert.Throws<InvalidOperationException>(() => Build(new ConfigurationBuilder().Add(new OwnFile { Path = "own" })));

        Assert.Contains(nameof(OwnFile), refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_watched_file_reloads_and_ends_a_conflict()
    {
        await WriteAsync("/config", "{}");
        await File.WriteAllTextAsync(Fallback, """{"L":[{"Name":"eve","Password":"x"}]}""");
        using ConfigurationRoot root = Build(new ConfigurationBuilder().AddJsonFile(Fallback, optional: false, reloadOnChange: true));
        await WriteAsync("/config", Bob);
        await UntilAsync(() => HostConfiguration.FindIn(root).Single().IsStale, "the change is rejected");

        await File.WriteAllTextAsync(Fallback, """{"A":1}""");

        await UntilAsync(() => (root["A"], Show(root)) == ("1", "0:Name=bob"), "the list applies");
    }

    [Fact]
    public async Task A_started_host_compares_with_the_real_providers()
    {
        await WriteAsync("/config", Bob);
        using IHost host = new HostBuilder().ConfigureAppConfiguration(builder => builder.AddInMemoryCollection().Add(Stored("/config")))
            .ConfigureServices(static services => services.AddCoordinationLiveOptions()).Build();
        await host.StartAsync();
        var root = (ConfigurationRoot)host.Services.GetRequiredService<IConfiguration>();

        root.Providers.SkipLast(1).Last().Set("L:0:Name", "eve");
        root.Providers.SkipLast(1).Last().Set("L:0:Password", "x");

        Assert.Equal(("0:Name=bob", null), (Show(root), root["L:0:Password"]));
    }

    private static string Show(ConfigurationRoot configuration) => string.Join(' ', configuration.GetSection("L").AsEnumerable(makePathsRelative: true)
        .Where(static pair => !string.IsNullOrEmpty(pair.Value)).Select(static pair => $"{pair.Key}={pair.Value}").Order(StringComparer.Ordinal));

    private ConfigurationRoot Build(IConfigurationBuilder builder) => (ConfigurationRoot)builder.Add(Stored("/config")).Build();

    /// <summary>The sources share a client, because a builder does not dispose the providers of a build that fails.</summary>
    private CoordinationConfigurationSource Stored(string root) => new()
    {
        ConnectionString = Server.ConnectionString,
        Root = root,
        Layout = ConfigurationLayout.JsonDocument,
        ConnectTimeout = Hang.Limit,
        ReloadDelay = TimeSpan.Zero,
        Dependencies = { SharedClient = Writer },
    };

    private sealed class OwnFile : FileConfigurationSource
    {
        public override IConfigurationProvider Build(IConfigurationBuilder builder)
        {
            EnsureDefaults(builder);
            return new Vault().Build(builder);
        }
    }

    private sealed class Vault : IConfigurationSource
    {
        public int Builds { get; private set; }

        public IConfigurationProvider Build(IConfigurationBuilder builder)
        {
            Builds++;
            return new MemoryConfigurationSource { InitialData = [new("L:0:Name", "eve"), new("L:0:Password", "x"), new("Other", "vault")] }.Build(builder);
        }
    }
}
