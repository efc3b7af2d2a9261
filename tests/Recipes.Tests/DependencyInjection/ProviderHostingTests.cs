using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

public sealed class ProviderHostingTests
{
    [Fact]
    public async Task Each_recipe_provider_uses_its_base_path_and_its_keyed_client()
    {
        await using EmbeddedServer own = await FrozenTime.StartServerAsync();
        await using EmbeddedServer shared = await FrozenTime.StartServerAsync();
        await using ServiceProvider services = new ServiceCollection()
            .AddCoordination(own.ConnectionString).UseTestClock()
            .AddSharedValues("/v").AddBarriers("/b").AddGroups("/g").AddQueues("/q").AddJobLeases("/j").AddElections("/e").Services
            .AddKeyedCoordination("shared", o => o.ConnectionString = shared.ConnectionString).AddSharedValues("/other").Services
            .BuildServiceProvider();

        await services.GetRequiredService<ISharedValueProvider>().CreateText("a/b").SetAsync("x");
        await services.GetRequiredKeyedService<ISharedValueProvider>("shared").CreateCounter("..").AddAsync(1);
        await services.GetRequiredService<IBarrierProvider>().CreateBarrier("gate").CloseAsync();
        await using IPersistentNode member = services.GetRequiredService<IGroupProvider>().CreateGroup("all").Join("me");
        await member.WaitUntilPresentAsync();
        await using IPersistentNode kept = services.GetRequiredService<IGroupProvider>().KeepNode("kept", "x"u8.ToArray());
        await kept.WaitUntilPresentAsync();
        await using ILeaderLatch latch = services.GetRequiredService<IElectionProvider>().CreateLeaderLatch("all", new() { ParticipantId = "me" });
        LeaderTerm term = await latch.WaitForLeadershipAsync();
        await services.GetRequiredService<IQueueProvider>().CreateQueue("jobs").PutAsync("x"u8.ToArray());
        await using IJobRun? run = await services.GetRequiredService<IJobLeaseProvider>().CreateJobLease("nightly").TryBeginAsync();

        await using var observer = FrozenTime.CreateClient(own.ConnectionString);
        foreach (string path in new[] { "/v/a/b", "/b/gate", "/g/all/me", "/g/kept", "/q/jobs/queue-0000000000", "/j/nightly/running", term.HolderPath!.Value.Value })
            Assert.True(await observer.ExistsAsync(path) is not null, path);
        Assert.StartsWith("/e/all/_c_", term.HolderPath!.Value.Value, StringComparison.Ordinal);
        await using var other = FrozenTime.CreateClient(shared.ConnectionString);
        Assert.NotNull(await other.ExistsAsync("/other/%2E%2E"));
    }

    [Fact]
    public async Task A_lost_leadership_term_is_written_to_the_applications_log()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        var log = new FakeLogCollector();
        await using ServiceProvider services = new ServiceCollection()
            .AddLogging(logging => logging.AddProvider(new FakeLoggerProvider(log)))
            .AddCoordination(server.ConnectionString).UseTestClock().AddElections().Services
            .BuildServiceProvider();
        await using ILeaderLatch latch = services.GetRequiredService<IElectionProvider>().CreateLeaderLatch("log");
        LeaderTerm term = await latch.WaitForLeadershipAsync();

        await server.ExpireSessionAsync(services.GetRequiredService<ICoordinationClient>().Session.Id);

        await RecipeFixture.UntilAsync(
            () => Task.FromResult(log.Text().Contains($"Lost ownership of {term.HolderPath}", StringComparison.Ordinal)),
            "the lost term is logged");
    }

    [Fact]
    public async Task A_cache_is_a_singleton_that_stops_when_the_service_provider_is_disposed_synchronously()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        IZnodeCache cache;
        IServiceCollection registered = new ServiceCollection().AddCoordination(server.ConnectionString).UseTestClock().AddZnodeCache("/c").Services;
        using (ServiceProvider services = registered.BuildServiceProvider())
        {
            cache = services.GetRequiredKeyedService<IZnodeCache>("/c");
            Assert.Same(cache, services.GetRequiredKeyedService<IZnodeCache>("/c"));
            Assert.Empty((await cache.GetAsync()).Znodes);
        }

        await foreach (ZnodeCacheView view in cache.WatchAsync())
            Assert.Empty(view.Znodes);
    }

    [Fact]
    public void An_invalid_base_path_is_rejected_at_registration() =>
        Assert.Throws<ArgumentException>(static () => new ServiceCollection().AddCoordination("127.0.0.1:1").AddQueues("queues"));
}
