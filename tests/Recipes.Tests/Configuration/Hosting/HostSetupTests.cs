using System.ComponentModel.DataAnnotations;
using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

public sealed class HostSetupTests : ConfigurationFixture
{
    private static readonly Action<CoordinationConfigurationSource> WaitsForTheLoad = static source => source.ConnectTimeout = Hang.Limit;

    /// <summary>The fallback file is in the server's temporary directory, so that it is deleted with the server.</summary>
    private string Fallback => Path.Combine(Server.DataDirectory, "fallback.json");

    [Theory]
    [InlineData("ConnectionStrings:Coordination")]
    [InlineData("Coordination:ConnectionString")]
    public async Task AddCoordination_reads_either_connection_string_key_and_shares_one_session(string key)
    {
        await WriteAsync("/shop/config/Prices/Vat", "21");
        HostApplicationBuilder builder = NewBuilder(
            ("ConnectionStrings:Coordination", ""), (key, $"{Server.ConnectionString}/shop"), ("Coordination:SessionTimeout", "00:00:07"));
        builder.AddCoordination().UseTestClock().AddConfiguration("/config", WaitsForTheLoad).AddLiveOptions<Prices>("Prices");

        using IHost host = builder.Build();

        Assert.Equal(21, host.Services.GetRequiredService<IOptions<Prices>>().Value.Vat);
        SessionInfo session = host.Services.GetRequiredService<ICoordinationClient>().Session;
        Assert.Equal(TimeSpan.FromSeconds(7), session.Timeout);
        await using (await host.Services.GetRequiredService<IDistributedLockProvider>().CreateLock("a").AcquireAsync())
            Assert.Single((await Writer.GetChildrenAsync("/shop/locks/a")).Names);

        Assert.True(await Server.ExpireSessionAsync(session.Id));
        await WriteAsync("/shop/config/Prices/Vat", "22");
        await VatAsync(host, 22);
    }

    [Fact]
    public async Task Host_starts_with_an_empty_root_even_if_code_sets_a_configuration_key_before_Build()
    {
        await WriteAsync("/config", "");
        HostApplicationBuilder builder = NewBuilder();
        builder.AddCoordination().UseTestClock().AddConfiguration("/config", WaitsForTheLoad);
        builder.Configuration["urls"] = "http://localhost:8080";

        using IHost host = builder.Build();

        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
    }

    [Fact]
    public async Task Invalid_value_in_one_source_at_startup_does_not_discard_the_values_of_another_source()
    {
        await WriteAsync("/common/Name", "shop");
        await WriteAsync("/config/Prices/Vat", "abc");
        HostApplicationBuilder builder = NewBuilder();
        builder.AddCoordination().UseTestClock()
            .AddConfiguration("/common", WaitsForTheLoad + (static source => source.Optional = true))
            .AddConfiguration("/config", WaitsForTheLoad + (static source => source.Optional = true))
            .AddLiveOptions<Prices>("Prices");

        using IHost host = builder.Build();

        Assert.Equal(("shop", null), (builder.Configuration["Name"], builder.Configuration["Prices:Vat"]));
    }

    [Fact]
    public async Task Binding_error_names_the_key_but_not_the_value()
    {
        await WriteAsync("/config/Prices/Vat", "hunter2");

        string error = Assert.ThrowsAny<Exception>(Build).ToString();

        Assert.Contains("Prices:Vat", error, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Source_with_AllowUnusualChroot_fails_until_its_chroot_exists()
    {
        ConfigurationBuilder builder = new();
        builder.Add(new CoordinationConfigurationSource { ConnectionString = $"{Server.ConnectionString}/shop(eu)", Root = "/", AllowUnusualChroot = true });

        Assert.IsType<ZnodeNotFoundException>(Assert.Throws<InvalidOperationException>(builder.Build).InnerException);

        await WriteAsync("/shop(eu)/Name", "shop");
        using var configuration = (ConfigurationRoot)builder.Build();
        Assert.Equal("shop", configuration["Name"]);
    }

    [Fact]
    public void ConnectionStrings_entry_overrides_the_Coordination_section_and_code_overrides_both()
    {
        static string Resolve(Action<IServiceCollection> register)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
            builder.Configuration["ConnectionStrings:Coordination"] = "strings";
            builder.Configuration["Coordination:ConnectionString"] = "section";
            register(builder.Services);
            using IHost host = builder.Build();
            return host.Services.GetRequiredService<IOptions<CoordinationOptions>>().Value.ConnectionString;
        }

        Assert.Equal("strings", Resolve(static services => services.AddCoordination()));
        Assert.Equal("code", Resolve(static services => services.AddCoordination("code").Services.AddCoordination()));
    }

    [Fact]
    public async Task Embedded_server_registered_later_replaces_the_configured_servers()
    {
        await WriteAsync("/config/Prices/Vat", "21");
        HostApplicationBuilder builder = NewBuilder(("Coordination:Tls:Enabled", "true"));
        builder.Environment.EnvironmentName = "Testing";
        builder.AddCoordination().UseTestClock().AddConfiguration("/config", WaitsForTheLoad).AddLiveOptions<Prices>("Prices");
        builder.Services.AddEmbeddedCoordinationServer();
        using IHost host = builder.Build();
        await host.StartAsync();

        await VatAsync(host, 19);
        await host.Services.GetRequiredService<ICoordinationClient>()
            .CreateAsync("/config/Prices/Vat", "7"u8.ToArray(), new() { CreateParents = true });

        await VatAsync(host, 7);
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
        await host.StopAsync();
        Assert.Contains("The znode /config does not exist", Assert.Single(Log.Problems()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Configuration_loaded_through_a_keyed_client_is_overridden_by_sources_added_later()
    {
        await WriteAsync("/config/a", "znode");
        await WriteAsync("/config/b", "znode");
        HostApplicationBuilder builder = NewBuilder();
        builder.Services.AddKeyedCoordination("other", o => o.ConnectionString = Server.ConnectionString).AddConfiguration("/config", WaitsForTheLoad);
        builder.Configuration.AddInMemoryCollection([new("b", "later")]);

        using IHost host = builder.Build();

        Assert.Equal(("znode", "later"), (builder.Configuration["a"], builder.Configuration["b"]));
    }

    [Theory]
    [InlineData("2l", "Prices:Vat")]
    [InlineData("101", "between 0 and 100")]
    [InlineData("13", "unlucky")]
    public async Task Invalid_value_keeps_the_last_valid_options_and_is_not_saved_to_the_fallback_file(string value, string reason)
    {
        await WriteAsync("/config/Prices/Vat", "21");
        using IHost host = Build();
        await host.StartAsync();

        await WriteAsync("/config/Prices/Vat", value);
        await WriteAsync("/config/Other", "1");
        await UntilAsync(() => host.Services.GetRequiredService<IConfiguration>()["Other"] == "1", "other keys still change");
        ((IConfigurationRoot)host.Services.GetRequiredService<IConfiguration>()).Reload();

        using (IServiceScope scope = host.Services.CreateScope())
            Assert.Equal(21, scope.ServiceProvider.GetRequiredService<IOptionsSnapshot<Prices>>().Value.Vat);
        Assert.Equal(21, host.Services.GetRequiredService<IOptionsMonitor<Prices>>().CurrentValue.Vat);
        Assert.Contains(reason, Assert.Single(Log.Problems()), StringComparison.Ordinal);
        Assert.Equal(HealthStatus.Degraded, await HealthAsync(host));
        Assert.Equal("21", SavedVat());

        await WriteAsync("/config/Prices/Vat", "22");
        await VatAsync(host, 22);
        await UntilAsync(() => SavedVat() == "22", "the valid value is saved");
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
        await host.StopAsync();
    }

    [Fact]
    public async Task Invalid_value_at_startup_fails_the_host_build_unless_a_fallback_file_exists()
    {
        await WriteAsync("/config/Prices/Vat", "101");
        Assert.Contains("between 0 and 100", Assert.Throws<InvalidOperationException>(Build).Message, StringComparison.Ordinal);
        Assert.False(File.Exists(Fallback));

        await WriteAsync("/config/Prices/Vat", "21");
        Build().Dispose();
        await WriteAsync("/config/Prices/Vat", "101");
        using IHost host = Build();

        await VatAsync(host, 21);
        Assert.Equal((HealthStatus.Degraded, "21"), (await HealthAsync(host), SavedVat()));
        await WriteAsync("/config/Prices/Vat", "22");
        await VatAsync(host, 22);
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
    }

    [Fact]
    public async Task The_fallback_file_is_used_if_the_configuration_root_is_missing()
    {
        await File.WriteAllTextAsync(Fallback, """{"Prices:Vat":"21"}""");

        using IHost host = Build();

        await VatAsync(host, 21);
        Assert.Equal(HealthStatus.Degraded, await HealthAsync(host));
    }

    [Fact]
    public async Task JSON_document_in_a_section_znode_fails_and_suggests_the_JsonDocument_layout()
    {
        await WriteAsync("/config/Prices", """{"Vat":21}""");

        Assert.Contains("JsonDocument", Assert.Throws<InvalidOperationException>(Build).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Building_the_host_fails_if_no_server_is_reachable()
    {
        await Server.StopAsync();
        HostApplicationBuilder builder = NewBuilder();
        builder.AddCoordination().AddConfiguration("/config", static source => source.ConnectTimeout = TimeSpan.FromMilliseconds(50));

        string message = Assert.Throws<InvalidOperationException>(builder.Build).Message;

        Assert.Contains($"connecting to '{Server.ConnectionString}'", message, StringComparison.Ordinal);
    }

    [Fact]
    public void AddConfiguration_throws_without_a_host_builder_or_with_its_own_connection_string()
    {
        Assert.Throws<InvalidOperationException>(static () => new ServiceCollection().AddCoordination().AddConfiguration("/config"));
        Assert.Throws<InvalidOperationException>(
            () => NewBuilder().AddCoordination().AddConfiguration("/config", static source => source.ConnectionString = "other"));
    }

    [Fact]
    public void Bare_numbers_are_rejected_as_durations()
    {
        HostApplicationBuilder builder = NewBuilder(("Coordination:SessionTimeout", "1"), ("Source:ReloadDelay", "5"));
        builder.AddCoordination().UseTestClock().AddConfiguration("/config", WaitsForTheLoad);

        Assert.Throws<InvalidOperationException>(
            () => NewBuilder().AddCoordination().AddConfiguration("/config", builder.Configuration.GetSection("Source").Bind));
        string message = Assert.Throws<OptionsValidationException>(builder.Build).Message;
        Assert.Contains("Coordination:SessionTimeout", message, StringComparison.Ordinal);
    }

    private static Task<Prices> VatAsync(IHost host, int vat) =>
        host.Services.GetRequiredService<IObservable<Prices>>().FirstAsync(prices => prices.Vat == vat).Timeout(Hang.Limit).ToTask();

    private static async Task<HealthStatus> HealthAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status;

    private string? SavedVat() => new FallbackFile(Fallback, new()).TryRead()?["Prices:Vat"];

    private IHost Build()
    {
        HostApplicationBuilder builder = NewBuilder();
        builder.AddCoordination().UseTestClock()
            .AddConfiguration("/config", WaitsForTheLoad + (source => source.FallbackFile = Fallback))
            .AddLiveOptions<Prices>("Prices");
        builder.Services.AddOptions<Prices>().Validate(static prices => prices.Vat != 13, "unlucky");
        return builder.Build();
    }

    private HostApplicationBuilder NewBuilder(params (string Key, string Value)[] settings)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["ConnectionStrings:Coordination"] = Server.ConnectionString;
        foreach ((string key, string value) in settings)
            builder.Configuration[key] = value;
        builder.Logging.AddProvider(new FakeLoggerProvider(Log)).AddFilter(static (category, _) => category == "Coordination.Recipes");
        return builder;
    }

    public sealed class Prices
    {
        [Range(0, 100)]
        public int Vat { get; set; } = 19;
    }
}
