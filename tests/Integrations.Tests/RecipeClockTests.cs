using System.Net;
using System.Threading.Channels;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Integrations.Tests;

/// <summary>An application's test can stop the container's clock and keep the recipes in real time.</summary>
public sealed class RecipeClockTests(ServerFixture fixture) : IClassFixture<ServerFixture>
{
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(20);

    private int _lookups;

    [Fact]
    public async Task A_lost_leader_returns_and_a_registered_host_stops()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.Configure<HostOptions>(static o => o.ShutdownTimeout = Timeout.InfiniteTimeSpan);
        AddClient(builder.Services)
            .AddElectedService<Leader>("/leader", static o => o.RestartDelay = Short)
            .AddServiceRegistration("orders", static o => (o.Address, o.Port, o.DrainDelay) = ("127.0.0.1", 1, Short));
        using IHost host = builder.Build();
        var leader = host.Services.GetRequiredService<Leader>();

        // Check before the start, because a registered host with a stopped clock cannot be disposed.
        Assert.Equal(0, _lookups);
        await host.StartAsync(Cancellation);
        var client = host.Services.GetRequiredService<ICoordinationClient>();
        long first = await leader.NextTermAsync();

        await fixture.Server.ExpireSessionAsync(client.Session.Id);

        Assert.True(await leader.NextTermAsync() > first);
        await Eventually.HoldsAsync(
            async () => await client.ExistsAsync("/services/orders") is { NumChildren: 1 }, static () => "the host is not registered.");
        await host.StopAsync(Cancellation).WaitAsync(Hang.Limit, Cancellation);
    }

    [Fact]
    public async Task A_busy_endpoint_answers()
    {
        WebApplicationBuilder builder = LockedApplication.NewBuilder();
        AddClient(builder.Services).AddLocks();
        await using WebApplication app = builder.Build();
        app.MapGet("/", static () => "free").RequireLock("busy", Short);
        await app.StartAsync(Cancellation);
        await using IDistributedLockHandle busy = await app.Services.GetRequiredService<IDistributedLockProvider>().CreateLock("busy").AcquireAsync();
        int lookupsAtStart = _lookups;
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = Hang.Limit };

        using HttpResponseMessage response = await http.GetAsync(new Uri(app.Urls.Single()), Cancellation);
        await app.StopAsync(Cancellation);

        Assert.Equal(HttpStatusCode.Conflict, response.StatusCode);
        Assert.Equal(lookupsAtStart, _lookups);
    }

    [Fact]
    public async Task No_integration_asks_for_the_containers_clock()
    {
        IServiceCollection services = new ServiceCollection().AddLogging();
        AddClient(services).AddServiceDiscovery().AddCacheInvalidation("/cache").PersistDataProtectionKeys();
        services.AddHttpClient("orders").AddCoordinationServiceDiscovery();
        await using ServiceProvider provider = services.BuildServiceProvider();

        foreach (ServiceDescriptor service in services.Where(IsOurs))
        {
            _ = provider.GetRequiredKeyedService(service.ServiceType, service.ServiceKey);
            Assert.True(_lookups == 0, service.ServiceType.Name);
        }

        Assert.NotEmpty(provider.GetServices<IHttpMessageHandlerBuilderFilter>());
        Assert.NotNull(provider.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository);
        Assert.Equal(0, _lookups);

        static bool IsOurs(ServiceDescriptor service) => service.ServiceType.FullName!.StartsWith("Coordination.", StringComparison.Ordinal);
    }

    private ICoordinationBuilder AddClient(IServiceCollection services) => services
        .UseCoordinationRecipeClock(TimeProvider.System)
        .AddTransient<TimeProvider>(_ =>
        {
            Interlocked.Increment(ref _lookups);
            return new FakeTimeProvider();
        })
        .AddCoordination(ServerFixture.Options(fixture.Server.ConnectionString + ServerFixture.NewChroot()))
        .UseTestClock();

    private sealed class Leader : ElectedBackgroundService
    {
        private readonly Channel<long> _terms = Channel.CreateUnbounded<long>();

        public Task<long> NextTermAsync() => _terms.Reader.ReadAsync(Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);

        protected override async Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken)
        {
            await _terms.Writer.WriteAsync(term.FencingToken, stoppingToken);
            await Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
        }
    }
}
