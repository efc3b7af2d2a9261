using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

public sealed class EmbeddedHostTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("coordination-").FullName;
    private readonly FakeLogCollector _log = new();

    public void Dispose()
    {
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task The_embedded_server_works_in_a_service_collection_without_logging_or_a_host()
    {
        ServiceCollection services = new();
        services.AddEmbeddedCoordinationServer().AddCoordination();
        await using ServiceProvider provider = services.BuildServiceProvider();

        Assert.NotNull(await provider.GetRequiredService<ICoordinationClient>().ExistsAsync("/zookeeper"));
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    [InlineData(false, true)]
    public async Task A_host_closes_its_sessions_before_stopping_its_embedded_server_in_any_registration_order(
        bool serverFirst, bool concurrently)
    {
        using IHost host = BuildHost(serverFirst, concurrently);
        await host.StartAsync();
        await UseAsync(host.Services);

        // The host is stopped but not disposed, because some applications never dispose it.
        await host.StopAsync();

        Assert.Empty(_log.Problems());
        await AssertNothingIsLeftAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_host_disposed_without_being_stopped_still_closes_its_sessions(bool synchronously)
    {
        IHost host = BuildHost(serverFirst: false, concurrently: false);
        await host.StartAsync();
        await UseAsync(host.Services);
        var server = (IAsyncDisposable)host.Services.GetRequiredService<Protocol.ICoordinationEndpoint>();

        if (synchronously)
            host.Dispose();
        else
            await ((IAsyncDisposable)host).DisposeAsync();

        // Synchronous disposal only starts the shutdown. Disposing again waits for it to finish.
        await server.DisposeAsync();
        await AssertNothingIsLeftAsync();
    }

    [Fact]
    public async Task A_client_that_is_already_disposed_does_not_delay_shutdown()
    {
        using IHost host = BuildHost(serverFirst: true, concurrently: false);
        await host.StartAsync();
        await UseAsync(host.Services);
        await host.Services.GetRequiredService<CoordinationClient>().DisposeAsync();

        await host.StopAsync();

        await AssertNothingIsLeftAsync();
    }

    [Fact]
    public async Task Acquiring_a_lock_before_host_startup_starts_the_hosts_embedded_server()
    {
        using IHost host = BuildHost(serverFirst: true, concurrently: false);
        var client = host.Services.GetRequiredService<ICoordinationClient>();

        IDistributedLockHandle handle = await client.CreateLock("/locks/migration").AcquireAsync().AsTask().WaitAsync(Hang.Limit);
        await host.StartAsync();

        Assert.True(await handle.ConfirmAsync());
        await handle.DisposeAsync();
        await host.StopAsync();
    }

    [Fact]
    public async Task EnsureStarted_does_not_start_an_embedded_server_that_was_disposed()
    {
        using IHost host = BuildHost(serverFirst: true, concurrently: false);
        var endpoint = host.Services.GetRequiredService<Protocol.ICoordinationEndpoint>();
        await ((IAsyncDisposable)endpoint).DisposeAsync();

        endpoint.EnsureStarted();

        await Assert.ThrowsAsync<ObjectDisposedException>(() => endpoint.Ready);
    }

    private static async Task UseAsync(IServiceProvider services)
    {
        var client = services.GetRequiredService<ICoordinationClient>();
        await client.CreateAsync("/here", default, new() { Kind = CreateKind.Ephemeral });
        await services.GetRequiredService<Idle>().Latch.Changes
            .FirstAsync(static change => change.State == LeadershipState.Leading).Timeout(Hang.Limit).ToTask();
        await services.GetRequiredKeyedService<IServiceRegistration>("orders").Status
            .FirstAsync(static status => status.State == RegistrationState.Registered).Timeout(Hang.Limit).ToTask();

        // Yields to leave the subscriber's callback, because disposing the host synchronously inside it would deadlock.
        await Task.Yield();
    }

    private async Task AssertNothingIsLeftAsync()
    {
        // The sessions have not timed out yet, so only a graceful close can have deleted their znodes.
        await using EmbeddedServer again = await EmbeddedServer.StartAsync(new() { DataDirectory = _directory });
        await using var observer = CoordinationClient.Create(again.ConnectionString);
        Assert.Null(await observer.ExistsAsync("/here"));
        Assert.Empty(await RecipeFixture.ChildrenAsync(observer, "/leaders/job"));
        Assert.Empty(await observer.CreateServiceDirectory().GetInstancesAsync("orders"));
    }

    private IHost BuildHost(bool serverFirst, bool concurrently)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.Configure<HostOptions>(options => options.ServicesStopConcurrently = concurrently);
        builder.Logging.AddProvider(new FakeLoggerProvider(_log));
        if (serverFirst)
            builder.Services.AddEmbeddedCoordinationServer(Configure);
        builder.Services.AddCoordination()
            .AddElectedService<Idle>("/leaders/job")
            .AddServiceRegistration("orders", static options => (options.Address, options.Port) = ("10.1.2.3", 1));
        if (!serverFirst)
            builder.Services.AddEmbeddedCoordinationServer(Configure);
        return builder.Build();
    }

    private void Configure(EmbeddedServerOptions options)
    {
        options.DataDirectory = _directory;

        // A busy disk must not cause a slow-fsync warning, because a test asserts that no warning is logged.
        options.Configure = static server => server.SlowSyncThreshold = TimeSpan.FromHours(1);
    }

    private sealed class Idle : ElectedBackgroundService
    {
        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
    }
}
