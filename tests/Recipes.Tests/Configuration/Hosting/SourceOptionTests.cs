using System.ComponentModel.DataAnnotations;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

public sealed class SourceOptionTests : HostFixture
{
    private readonly List<string> _printed = [];

    [Theory]
    [InlineData("L:0=DE L:1=FR L:2=IT", """{"L":["DE","FR"]}""", "L:0=DE L:1=FR")]
    [InlineData("L:0=DE L:1=FR", """{"l":[]}""", "")]
    [InlineData("L:0=DE L:1=FR", """{"L":null}""", "L:0=DE L:1=FR")]
    [InlineData("L:0=DE L:1=FR", """{"L":{"1":"NL"}}""", "L:0=DE L:1=NL")]
    [InlineData("L:0=DE", """{"M":["NL"]}""", "L:0=DE")]
    [InlineData("L:404=a L:500=b", """{"L":{"404":"c"}}""", "L:404=c L:500=b")]
    [InlineData("L:A=1 L:B:0=2 L:B:1=3", """{"L":{"B":[4]}}""", "L:A=1 L:B:0=4")]
    [InlineData("L:0:Host=a L:0:Password=p L:0:Tags:0=t L:1:Host=b", """{"L":[{"Host":"a"}]}""", "L:0:Host=a L:0:Password=p L:0:Tags:0=t")]
    public async Task Stored_array_ends_the_local_list(string local, string stored, string expected)
    {
        await WriteAsync("/config", stored);
        Dictionary<string, string?> keys = local.Split(' ').Select(static pair => pair.Split('='))
            .ToDictionary(static pair => pair[0], static string? (pair) => pair[1], StringComparer.Ordinal);
        HostApplicationBuilder builder = Builder(static source => source.Layout = ConfigurationLayout.JsonDocument);
        builder.Configuration.Sources.Insert(0, new MemoryConfigurationSource { InitialData = keys });

        using IHost host = builder.Build();

        Assert.Equal(expected, Show(builder.Configuration.GetSection("L").AsEnumerable().Select(static pair => pair.Key)));
        Assert.Equal(expected, Show(keys.Keys));

        string Show(IEnumerable<string> names) => string.Join(' ', names.Where(key => !string.IsNullOrEmpty(builder.Configuration[key]))
            .Select(key => $"{key}={builder.Configuration[key]}").Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task LoadImmediately_supplies_values_before_Build_and_warns_when_one_that_was_read_changes()
    {
        await WriteAsync("/config/Db", "1");
        HostApplicationBuilder builder = Builder(source => (source.LoadImmediately, source.FallbackFile) = (true, Fallback));
        builder.Configuration.Sources.Insert(0, new MemoryConfigurationSource());
        Assert.Equal(("1", false), (builder.Configuration["Db"], File.Exists(Fallback)));

        using IHost host = builder.Build();

        Assert.Equal("1", Saved()["Db"]);
        Assert.Empty(Log.Problems());
        await WriteAsync("/config/Db", "2");
        await UntilAsync(() => Log.Text().Contains("when the application restarts", StringComparison.Ordinal), "the change causes a warning");
        Assert.Equal("2", builder.Configuration["Db"]);
    }

    [Theory]
    [InlineData(true, "1")]
    [InlineData(false, null)]
    public async Task LoadImmediately_waits_for_Build_only_if_the_client_uses_the_embedded_server(bool hasAddress, string? expected)
    {
        await WriteAsync("/config/Db", "1");
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        if (hasAddress)
            builder.Services.AddKeyedCoordination("local");
        builder.Services.AddEmbeddedCoordinationServer().AddCoordination(hasAddress ? Server.ConnectionString : "").UseTestClock()
            .AddConfiguration("/config", static source => (source.LoadImmediately, source.ConnectTimeout) = (true, Hang.Limit));
        Assert.Equal(expected, builder.Configuration["Db"]);

        using IHost host = builder.Build();

        Assert.Equal(expected, builder.Configuration["Db"]);
    }

    [Fact]
    public async Task LoadImmediately_uses_the_fallback_file_in_an_outage()
    {
        await File.WriteAllTextAsync(Fallback, """{"Db":"1"}""");
        await Server.StopAsync();
        HostApplicationBuilder builder = Builder(source =>
            (source.LoadImmediately, source.FallbackFile, source.ConnectTimeout) = (true, Fallback, TimeSpan.FromMilliseconds(50)));
        Assert.Equal("1", builder.Configuration["Db"]);

        using IHost host = builder.Build();

        Assert.Equal("1", builder.Configuration["Db"]);
    }

    [Fact]
    public async Task Failed_immediate_load_fails_Build_even_if_the_values_can_be_loaded_by_then()
    {
        await WriteAsync("/config", "{");
        HostApplicationBuilder builder = Builder(static source => (source.LoadImmediately, source.Layout) = (true, ConfigurationLayout.JsonDocument));
        await WriteAsync("/config", "{}");

        Assert.Contains("not valid JSON", Assert.Throws<InvalidOperationException>(builder.Build).Message, StringComparison.Ordinal);
        Assert.Single(_printed);
    }

    [Theory]
    [InlineData("{")]
    [InlineData("""{"Db":"1"}""")]
    public async Task Embedded_server_that_is_added_later_discards_the_result_of_an_immediate_load(string stored)
    {
        await WriteAsync("/config", stored);
        HostApplicationBuilder builder = Builder(static source => (source.LoadImmediately, source.Layout) = (true, ConfigurationLayout.JsonDocument));
        builder.Services.AddCoordination(static options => options.ConnectionString = "");
        builder.Services.AddEmbeddedCoordinationServer();

        using IHost host = builder.Build();

        Assert.Null(builder.Configuration["Db"]);
    }

    [Theory]
    [InlineData("No server is configured")]
    [InlineData("does not exist")]
    [InlineData("Timed out")]
    [InlineData("SessionTimeout")]
    public async Task Dotnet_ef_builds_the_host_and_says_why_it_has_no_stored_values(string cause)
    {
        BuildTool.Simulated.Value = BuildTool.EntityFramework;
        if (cause == "Timed out")
            await Server.StopAsync();
        HostApplicationBuilder builder = Builder(source =>
        {
            if (cause == "Timed out")
                source.ConnectTimeout = TimeSpan.FromMilliseconds(50);
            else if (cause == "does not exist")
                source.Dependencies.Time = new ObservedTimeProvider();
        });
        builder.Services.AddCoordination(options =>
        {
            if (cause == "No server is configured")
                options.ConnectionString = "";
            if (cause == "SessionTimeout")
                options.SessionTimeout = TimeSpan.Zero;
        }).AddLiveOptions<Database>("Db");

        using IHost host = builder.Build();

        Assert.Matches($"did not get the stored configuration under /config, and uses only the local settings.*{cause}", Assert.Single(_printed));
    }

    private HostApplicationBuilder Builder(Action<CoordinationConfigurationSource> configure) =>
        NewBuilder(Server.ConnectionString, "/config", configure: configure + (source => source.Dependencies.Print = _printed.Add));

    public sealed class Database
    {
        [Required]
        public string? Address { get; set; }
    }
}
