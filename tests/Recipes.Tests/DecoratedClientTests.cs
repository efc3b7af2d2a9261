using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Recipes.Tests;

/// <summary>Recipes must behave the same whether they use the client directly or through a decorator that forwards every call.</summary>
public sealed class DecoratedClientTests
{
    [Fact]
    public async Task Lock_handover_to_a_decorated_client_needs_no_round_trip()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        IDistributedLockHandle held = await log.Other.CreateLock("/lock").AcquireAsync();
        Task<IDistributedLockHandle> waiting = ForwardingClient.Wrap(log.Client).CreateLock("/lock").AcquireAsync().AsTask();
        await Eventually.HoldsAsync(() => Task.FromResult(!log.Watches.IsEmpty), Hang.Limit, () => "The waiter set no watch.");
        await log.Client.ExistsAsync("/lock");
        log.Proxy.BlackHole(FrameDirection.ToServer);

        await held.DisposeAsync();

        await using IDistributedLockHandle next = await waiting.WaitAsync(Hang.Limit);
        log.Proxy.Heal();
        Assert.Equal(1, log.Proxy.AcceptedConnections);
    }

    [Fact]
    public async Task Configuration_read_through_a_decorated_client_tracks_changes()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        await log.Other.CreateAsync("/config");

        SubtreeSnapshot read = await SubtreeSnapshot.ReadAsync(ForwardingClient.Wrap(log.Client), ["/config"], CancellationToken.None);

        Assert.Single(read.Znodes);
        Assert.Contains(OpCode.AddWatch, log.Requests);
    }

    [Fact]
    public async Task Recipes_on_a_decorated_client_honor_the_telemetry_options()
    {
        ServiceCollection services = [];
        services.AddSingleton(static s => ForwardingClient.Wrap(s.GetRequiredService<CoordinationClient>()));
        await using RequestLog log = await RequestLog.StartAsync();
        services.AddCoordination(options =>
        {
            options.ConnectionString = log.Server.ConnectionString;
            options.DisableTracing = true;
        }).AddLocks();
        await using ServiceProvider provider = services.BuildServiceProvider();

        Assert.False(provider.GetRequiredService<RecipeContext>().Traces);
    }
}
