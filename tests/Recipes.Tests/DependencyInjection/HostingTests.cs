using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

public sealed class HostingTests
{
    [Fact]
    public async Task A_lock_provider_is_registered_by_default_and_lock_names_cannot_escape_its_base_path()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using ServiceProvider services = Services(s => s.AddCoordination(server.ConnectionString).UseTestClock().AddServiceDirectory());
        var locks = services.GetRequiredService<IDistributedLockProvider>();

        await using IDistributedLockHandle? handle = await locks.CreateLock("orders/../7").TryAcquireAsync(Hang.Limit);

        await using IDistributedLockHandle? exact = await locks.CreateLockAt("/orders/7").TryAcquireAsync(Hang.Limit);

        Assert.StartsWith("/locks/orders/%2E%2E/7/_c_", handle!.HolderPath!.Value.Value, StringComparison.Ordinal);
        Assert.StartsWith("/orders/7/_c_", exact!.HolderPath!.Value.Value, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Keyed_recipes_use_the_client_registered_with_the_same_key()
    {
        await using EmbeddedServer own = await FrozenTime.StartServerAsync();
        await using EmbeddedServer shared = await FrozenTime.StartServerAsync();
        await using ServiceProvider services = Services(s =>
        {
            s.AddCoordination(own.ConnectionString).UseTestClock().AddLocks("/own");
            s.AddKeyedCoordination("shared", o => o.ConnectionString = shared.ConnectionString).AddLocks("/shared").AddServiceDirectory();
        });

        await using IDistributedLockHandle first = await services.GetRequiredService<IDistributedLockProvider>().CreateLock("x").AcquireAsync();
        await using IDistributedLockHandle second = await services.GetRequiredKeyedService<IDistributedLockProvider>("shared").CreateLock("x").AcquireAsync();

        Assert.StartsWith("/own/x/", first.HolderPath!.Value.Value, StringComparison.Ordinal);
        Assert.StartsWith("/shared/x/", second.HolderPath!.Value.Value, StringComparison.Ordinal);
        Assert.NotNull(services.GetRequiredKeyedService<IServiceDirectory>("shared"));
    }

    [Fact]
    public async Task A_service_is_registered_after_startup_and_deregistered_before_other_services_stop()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using var observer = FrozenTime.CreateClient(server.ConnectionString);
        IServiceDirectory directory = observer.CreateServiceDirectory();
        var late = new WithdrawalProbe(directory);
        using IHost host = Host(b =>
        {
            b.Services.AddHostedService(_ => late);
            b.Services.AddCoordination(server.ConnectionString).UseTestClock().AddServiceRegistration("orders", static o =>
            {
                o.Urls = static _ => ["http://0.0.0.0:5000"];
                o.Address = "10.1.2.3";
                o.Payload = ServicePayload.FromText("v1");
            });
        });

        await host.StartAsync();
        var registration = host.Services.GetRequiredKeyedService<IServiceRegistration>("orders");
        await registration.Status.FirstAsync(static s => s.State == RegistrationState.Registered).Timeout(Hang.Limit).ToTask();
        ServiceInstance instance = Assert.Single(await directory.GetInstancesAsync("orders"));
        await host.StopAsync();

        Assert.Equal(("10.1.2.3", (int?)5000, "\"v1\""), (instance.Address, instance.Port, instance.Payload!.Json));
        Assert.Equal(0, late.InstancesAtStop);
    }

    [Fact]
    public async Task A_service_instance_is_registered_only_while_its_readiness_checks_are_healthy()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using var observer = FrozenTime.CreateClient(server.ConnectionString);
        IServiceDirectory directory = observer.CreateServiceDirectory();
        HealthStatus health = HealthStatus.Unhealthy;
        var time = new FakeTimeProvider();
        using IHost host = Host(b =>
        {
            b.Services.AddLogging().AddSingleton<TimeProvider>(time);
            b.Services.AddHealthChecks()
                .AddCheck("warm", () => new HealthCheckResult(health), ["ready"])
                .AddCheck("other", static () => HealthCheckResult.Unhealthy());
            b.Services.AddCoordination(server.ConnectionString).UseTestClock().AddServiceRegistration("orders", static o =>
            {
                (o.Address, o.Port) = ("10.1.2.3", 5000);
                (o.ReadinessTag, o.ReadinessInterval) = ("ready", TimeSpan.FromSeconds(1));
            });
        });

        await host.StartAsync();
        var registration = host.Services.GetRequiredKeyedService<IServiceRegistration>("orders");
        RegistrationStatus first = await registration.Status
            .FirstAsync(static s => s is not { State: RegistrationState.Pending, Error: null }).Timeout(Hang.Limit).ToTask();
        Assert.Equal((RegistrationState.Pending, "These readiness checks are unhealthy: warm."), (first.State, first.Error?.Message));
        Assert.Empty(await directory.GetInstancesAsync("orders"));
        await registration.UpdateAsync(registration.Instance! with { Port = 5001 });
        health = HealthStatus.Degraded;
        time.Advance(TimeSpan.FromSeconds(1));
        await UntilPortsAsync(5001);
        health = HealthStatus.Unhealthy;
        time.Advance(TimeSpan.FromSeconds(1));
        await UntilPortsAsync();
        RegistrationStatus unready = await registration.Status.FirstAsync(static s => s.Error is not null).Timeout(Hang.Limit).ToTask();
        Assert.Contains("warm", unready.Error!.Message, StringComparison.Ordinal);
        health = HealthStatus.Healthy;
        time.Advance(TimeSpan.FromSeconds(1));
        await UntilPortsAsync(5001);
        await host.StopAsync();
        Assert.Empty(await directory.GetInstancesAsync("orders"));

        Task UntilPortsAsync(params int?[] ports) => RecipeFixture.UntilAsync(
            async () => (await directory.GetInstancesAsync("orders")).Select(static i => i.Port).SequenceEqual(ports), $"the ports are [{string.Join(' ', ports)}]");
    }

    [Fact]
    public async Task Calling_AddElectedService_or_AddServiceRegistration_twice_adds_only_one_service_per_client()
    {
        await using EmbeddedServer own = await FrozenTime.StartServerAsync();
        await using EmbeddedServer shared = await FrozenTime.StartServerAsync();
        using IHost host = Host(b =>
        {
            foreach (ICoordinationBuilder client in (ICoordinationBuilder[])
                [b.Services.AddCoordination(own.ConnectionString).UseTestClock(), b.Services.AddKeyedCoordination("shared", o => o.ConnectionString = shared.ConnectionString)])
            {
                client.AddElectedService<Idle>("/leaders/job").AddElectedService<Idle>("/leaders/job");
                client.AddServiceRegistration("orders", static o => o.Port = 1).AddServiceRegistration("orders");
            }
        });

        await host.StartAsync();

        Assert.Equal(2, host.Services.GetServices<IHostedService>().OfType<Idle>().Distinct().Count());
        foreach ((string prefix, EmbeddedServer server) in ((string, EmbeddedServer)[])[("", own), ("shared:", shared)])
        {
            await using var observer = FrozenTime.CreateClient(server.ConnectionString);
            await host.Services.GetRequiredKeyedService<IServiceRegistration>($"{prefix}orders").Status
                .FirstAsync(static s => s.State == RegistrationState.Registered).Timeout(Hang.Limit).ToTask();
            Assert.Single(await observer.CreateServiceDirectory().GetInstancesAsync("orders"));
            Idle elected = host.Services.GetRequiredKeyedService<Idle>($"{prefix}/leaders/job");
            Assert.Single(host.Services.GetServices<IHostedService>(), s => s == elected);
        }

        await host.StopAsync();
    }

    private static ServiceProvider Services(Action<IServiceCollection> configure)
    {
        var services = new ServiceCollection();
        configure(services);
        return services.BuildServiceProvider();
    }

    internal static IHost Host(Action<HostApplicationBuilder> configure)
    {
        HostApplicationBuilder builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        configure(builder);
        return builder.Build();
    }

    private sealed class Idle : ElectedBackgroundService
    {
        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
    }

    private sealed class WithdrawalProbe(IServiceDirectory directory) : IHostedService
    {
        public int InstancesAtStop { get; private set; } = -1;

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async Task StopAsync(CancellationToken cancellationToken) =>
            InstancesAtStop = (await directory.GetInstancesAsync("orders", cancellationToken)).Count;
    }
}
