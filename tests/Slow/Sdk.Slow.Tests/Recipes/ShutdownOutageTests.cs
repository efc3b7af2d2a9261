using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

public sealed class ShutdownOutageTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Stopping_a_host_with_elected_services_during_an_outage_does_not_wait_for_the_session_timeout(bool isSilent)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddCoordination(proxy.ConnectionString)
            .AddElectedService<LockingLeader>("/leaders/a")
            .AddElectedService<LockingLeader>("/leaders/b")
            .AddServiceRegistration("orders", static o => (o.Address, o.Port) = ("10.1.2.3", 5000));
        IHost host = builder.Build();
        await host.StartAsync();
        foreach (LockingLeader leader in host.Services.GetServices<LockingLeader>())
            await leader.Holds.Task.WaitAsync(Hang.Limit);
        await host.Services.GetRequiredKeyedService<IServiceRegistration>("orders").Status
            .FirstAsync(static status => status.State == RegistrationState.Registered).Timeout(Hang.Limit).ToTask();
        CancellationToken lost = host.Services.GetRequiredService<ICoordinationClient>().Session.Lost;
        proxy.RefusesConnections = true;
        if (isSilent)
            proxy.BlackHole();
        else
            proxy.CutAll();
        long began = TimeProvider.System.GetTimestamp();

        await host.StopAsync();
        bool waitedForTheSession = lost.IsCancellationRequested;
        await ((IAsyncDisposable)host).DisposeAsync();

        output.WriteLine($"Stopped and disposed in {TimeProvider.System.GetElapsedTime(began).TotalSeconds:0.0} s.");
        Assert.False(waitedForTheSession);
    }

    [Fact]
    public async Task Releasing_a_lock_during_an_outage_does_not_block_once_the_application_is_stopping()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddCoordination(proxy.ConnectionString).AddLocks();
        using IHost host = builder.Build();
        IDistributedLockHandle held = await host.Services.GetRequiredService<IDistributedLockProvider>().CreateLock("work").AcquireAsync();
        CancellationToken lost = host.Services.GetRequiredService<ICoordinationClient>().Session.Lost;
        proxy.RefusesConnections = true;
        proxy.CutAll();

        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        await held.DisposeAsync();

        Assert.False(lost.IsCancellationRequested);
    }

    private sealed class LockingLeader(IDistributedLockProvider locks) : ElectedBackgroundService
    {
        public TaskCompletionSource Holds { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override async Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken)
        {
            await using IDistributedLockHandle held = await locks.CreateLock($"work/{term.FencingToken}").AcquireAsync(null, stoppingToken);
            Holds.TrySetResult();
            await Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }
}
