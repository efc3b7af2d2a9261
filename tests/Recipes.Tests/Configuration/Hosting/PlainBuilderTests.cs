using System.Text;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes.Tests;

/// <summary>A plain builder, which hides its providers from each other, combines list elements as a host does.</summary>
public sealed class PlainBuilderTests : HostFixture
{
    private const string Bob = """{"L":[{"Name":"bob"}]}""";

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
    public async Task A_remote_source_is_read_again_only_once_a_list_is_stored_and_its_changes_count()
    {
        await WriteAsync("/config", """{"A":1}""");
        var vault = new Vault { Name = "bob" };
        using ConfigurationRoot root = Build(new ConfigurationBuilder().Add(vault));
        Assert.Single(vault.Providers);

        await WriteAsync("/config", """{"A":2,"L":[{"Name":"bob"}]}""");
        await UntilAsync(() => root["A"] == "2", "the list applies");
        Assert.Equal("0:Name=bob 0:Password=x", Show(root));

        string? seen = null;
        using IDisposable listener = ChangeToken.OnChange(root.GetReloadToken, () => seen = Show(root));
        vault.Name = "eve";
        vault.Providers.ForEach(static provider => provider.Load());

        await UntilAsync(() => seen == "0:Name=bob", "a listener sees the element without the password");
        Assert.Equal(2, vault.Providers.Count);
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
    public async Task A_source_that_cannot_be_read_again_blocks_no_list_and_keeps_its_keys()
    {
        await WriteAsync("/config", Bob);

        using ConfigurationRoot root = Build(new ConfigurationBuilder().Add(new Vault { Name = "bob", MaxReaders = 1 }));

        Assert.Equal("0:Name=bob 0:Password=x", Show(root));
    }

    [Fact]
    public async Task A_later_source_can_supply_the_key_of_a_contradicting_element()
    {
        await WriteAsync("/config", Bob);

        using var root = (ConfigurationRoot)new ConfigurationBuilder().Add(new Vault()).Add(Stored("/config"))
            .AddInMemoryCollection([new("L:0:Password", "own")]).Build();

        Assert.Equal("0:Name=bob 0:Password=own", Show(root));
    }

    [Fact]
    public async Task A_file_that_has_reloaded_before_its_copy_shows_no_other_password()
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, """{"L":[{"Name":"bob","Password":"own"}]}""");
        using ConfigurationRoot root = Build(new ConfigurationBuilder().AddJsonFile(Fallback));
        await File.WriteAllTextAsync(Fallback, """{"L":[{"Name":"eve","Password":"x"}]}""");

        root.Providers.First().Load();

        Assert.Equal("0:Name=bob 0:Password=own", Show(root));
    }

    [Fact]
    public async Task A_started_host_compares_with_the_real_providers()
    {
        await WriteAsync("/config", Bob);
        var vault = new Vault { Name = "bob" };
        using IHost host = new HostBuilder().ConfigureAppConfiguration(builder => builder.Add(vault).Add(Stored("/config")))
            .ConfigureServices(static services => services.AddCoordinationLiveOptions()).Build();
        await host.StartAsync();
        var root = (ConfigurationRoot)host.Services.GetRequiredService<IConfiguration>();
        Assert.Equal("0:Name=bob 0:Password=x", Show(root));

        vault.Name = "eve";
        vault.Providers[0].Load();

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

    private sealed class Vault : IConfigurationSource
    {
        public string Name { get; set; } = "eve";

        public int MaxReaders { get; init; } = int.MaxValue;

        public List<IConfigurationProvider> Providers { get; } = [];

        public IConfigurationProvider Build(IConfigurationBuilder builder)
        {
            Providers.Add(Providers.Count < MaxReaders ? new Provider(this) : throw new IOException("The vault is sealed."));
            return Providers[^1];
        }

        private sealed class Provider(Vault vault) : ConfigurationProvider
        {
            public override void Load()
            {
                Data = new Dictionary<string, string?> { ["L:0:Name"] = vault.Name, ["L:0:Password"] = "x" };
                OnReload();
            }
        }
    }
}
