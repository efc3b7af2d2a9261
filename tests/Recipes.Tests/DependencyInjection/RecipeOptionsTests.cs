using Coordination.Client;
using Coordination.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>Recipe options follow the .NET options pattern, and are validated when the host starts.</summary>
public sealed class RecipeOptionsTests
{
    public static TheoryData<string, Action<ICoordinationBuilder>> InvalidOptions => new()
    {
        { "MaximumTerm", static client => client.AddElectedService<Idle>("/job", static o => o.MaximumTerm = TimeSpan.Zero) },
        { "GracePeriod", static client => client.AddElectedService<Idle>("/job", static o => o.GracePeriod = TimeSpan.FromSeconds(-1)) },
        { "set Port", static client => client.AddServiceRegistration("orders") },
        { "Port", static client => client.AddServiceRegistration("orders", static o => o.Port = 0) },
        { "UriSpec", static client => client.AddServiceRegistration("orders", static o => (o.Port, o.UriSpec) = (1, "{scheme")) },
        { "BasePath", static client => client.AddServiceRegistration("orders", static o => (o.Port, o.BasePath) = (1, "services")) },
        { "InstanceId", static client => client.AddServiceRegistration("orders", static o => (o.Port, o.InstanceId) = (1, "a/b")) },
        { "Address", static client => client.AddServiceRegistration("orders", static o => (o.Port, o.Address) = (1, "")) },
        { "DrainDelay", static client => client.AddServiceRegistration("orders", static o => (o.Port, o.DrainDelay) = (1, TimeSpan.FromSeconds(-1))) },
        { "ReadinessInterval", static client => client.AddServiceRegistration("orders", static o => (o.Port, o.ReadinessInterval) = (1, TimeSpan.Zero)) },
        { "BasePath", static client => client.AddServiceDirectory(static o => o.BasePath = "services") },
        { "FailureRatio", static client => Discover(client, static o => o.ConfigureCircuitBreaker = static breaker => breaker.FailureRatio = 2) },
        { "LoadBound", static client => Discover(client, static o => o.LoadBound = 1) },
    };

    [Theory]
    [MemberData(nameof(InvalidOptions), DisableDiscoveryEnumeration = true)]
    public async Task Invalid_options_fail_at_startup_and_the_error_names_the_option(string named, Action<ICoordinationBuilder> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        add(builder.Services.AddCoordination("127.0.0.1:1"));
        using IHost host = builder.Build();

        var refused = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync(TestContext.Current.CancellationToken));

        Assert.Contains(named, refused.Message, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task PostConfigure_applies_to_the_options_of_an_elected_service()
    {
        ServiceCollection services = [];
        services.AddCoordination("127.0.0.1:1")
            .AddElectedService<Idle>("/leaders/job", static o => (o.ParticipantId, o.GracePeriod) = ("first", TimeSpan.FromSeconds(1)));
        services.PostConfigure<ElectedServiceOptions>("/leaders/job", static o => o.ParticipantId = "test host");
        await using ServiceProvider provider = services.BuildServiceProvider();

        Assert.Equal("test host", provider.GetRequiredService<Idle>().Latch.ParticipantId);
    }

    /// <summary>If a later call reset the base path, processes would lock different znodes and silently lose mutual exclusion.</summary>
    [Fact]
    public async Task AddLocks_without_a_base_path_keeps_the_previously_configured_base_path()
    {
        ServiceCollection services = [];
        services.Configure<LockOptions>(static o => o.BasePath = "/configured");
        services.AddCoordination("127.0.0.1:1").AddLocks();
        services.AddKeyedCoordination("shop", static o => o.ConnectionString = "127.0.0.1:1")
            .AddLocks("/shop")
            .AddLocks(configure: static o => o.Identity = "till");
        services.AddKeyedCoordination("plain", static o => o.ConnectionString = "127.0.0.1:1").AddLocks();
        await using ServiceProvider provider = services.BuildServiceProvider();
        var options = provider.GetRequiredService<IOptionsMonitor<LockOptions>>();

        Assert.Equal("/configured", options.Get(Options.DefaultName).BasePath);
        Assert.Equal(("/shop", "till"), (options.Get("shop").BasePath, options.Get("shop").Identity));
        Assert.Equal("/locks", options.Get("plain").BasePath);
    }

    [Fact]
    public async Task Repeated_AddServiceRegistration_calls_and_PostConfigure_merge_their_options()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddKeyedCoordination("shared", o => o.ConnectionString = server.ConnectionString)
            .AddServiceRegistration("orders", static o => o.Address = "10.1.2.3")
            .AddServiceRegistration("orders", static o => o.Port = 5000);
        builder.Services.PostConfigureAll<ServiceRegistrationOptions>(static o => o.SslPort = 5001);
        using IHost host = builder.Build();

        await host.StartAsync(TestContext.Current.CancellationToken);
        ServiceInstance instance = host.Services.GetRequiredKeyedService<IServiceRegistration>("shared:orders").Instance!;
        await host.StopAsync(TestContext.Current.CancellationToken);

        Assert.Equal(("10.1.2.3", (int?)5000, (int?)5001), (instance.Address, instance.Port, instance.SslPort));
    }

    private static void Discover(ICoordinationBuilder client, Action<ServicePickerOptions> configure) =>
        client.AddServiceDirectory().Services.AddHttpClient("shop").AddCoordinationServiceDiscovery(configure);

    private sealed class Idle : ElectedBackgroundService
    {
        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
    }
}
