using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit.Sdk;

namespace Coordination.Recipes.Tests;

/// <summary>Tests hosting, data protection and streams through a connection string, against any real server.</summary>
public abstract class ApplicationContract
{
    /// <summary>The clients' clock. A server that runs in real time needs clients that send heartbeats in real time.</summary>
    protected virtual TimeProvider Clock => TimeProvider.System;

    [Fact]
    public async Task Data_protected_by_one_instance_is_readable_by_another()
    {
        string server = await ServerAsync();
        await using ServiceProvider first = Instance(server);
        await using ServiceProvider second = Instance(server);
        await using CoordinationClient observer = FrozenTime.CreateClient(server, clock: Clock);

        string cookie = first.GetDataProtector("cookies").Protect("ann");
        string read = second.GetDataProtector("cookies").Unprotect(cookie);

        Assert.Equal("ann", read);
        string key = Assert.Single(await RecipeFixture.ChildrenAsync(observer, "/data-protection/keys"));
        Assert.StartsWith("key-", key, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_elected_service_runs_survives_its_own_exceptions_and_resigns_at_shutdown()
    {
        string server = await ServerAsync();
        await using var observer = FrozenTime.CreateClient(server, clock: Clock);
        var runs = new Runs();
        using IHost host = HostingTests.Host(b =>
        {
            b.Services.AddSingleton(runs);
            b.Services.AddCoordination(server).UseTestClock(Clock)
                .AddElectedService<FailsOnce>("/leaders/job", static o => o.RestartDelay = TimeSpan.FromMilliseconds(10));
        });

        await host.StartAsync();
        await runs.Second.Task.WaitAsync(Hang.Limit);
        Assert.Single(await RecipeFixture.ChildrenAsync(observer, "/leaders/job"));
        await host.StopAsync();

        Assert.True(runs.StoppedInOrder);
        Assert.Empty(await RecipeFixture.ChildrenAsync(observer, "/leaders/job"));
        Assert.True(runs.Tokens[1] > runs.Tokens[0]);
    }

    [Fact]
    public async Task Disposing_the_service_provider_synchronously_resigns_leadership()
    {
        string server = await ServerAsync();
        await using var observer = FrozenTime.CreateClient(server, clock: Clock);
        var services = new ServiceCollection();
        services.AddCoordination(server).UseTestClock(Clock).AddElectedService<Idle>("/leaders/job");
        ServiceProvider provider = services.BuildServiceProvider();
        Idle idle = provider.GetRequiredService<Idle>();
        await idle.StartAsync(CancellationToken.None);
        await idle.Latch.Changes.FirstAsync(static c => c.State == LeadershipState.Leading).Timeout(Hang.Limit).ToTask();
        string contender = Assert.Single(await RecipeFixture.ChildrenAsync(observer, "/leaders/job"));

        provider.Dispose();

        await observer.WaitUntilDeletedAsync($"/leaders/job/{contender}").AsTask().WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_rolling_restart_of_five_instances_never_has_two_leaders_and_waits_for_no_timeout()
    {
        string server = await ServerAsync();
        List<CoordinationClient> clients = [];
        List<HandoverTests.Worker> workers = [];
        for (int i = 0; i < 5; i++)
        {
            clients.Add(FrozenTime.CreateClient(server, static o => o.SessionTimeout = TimeSpan.FromSeconds(40), Clock));
            workers.Add(HandoverTests.NewWorker(clients[i], TimeProvider.System, static _ => { }));
            await workers[i].StartAsync(CancellationToken.None);
            await RecipeFixture.UntilChildrenAsync(clients[0], HandoverTests.Path, i + 1);
        }

        TimeSpan longest = TimeSpan.Zero;
        for (int i = 0; i < 5; i++)
        {
            await workers[i].NextTermAsync();
            Assert.All(workers.Skip(i + 1), static later => Assert.False(later.IsLeading));
            await workers[i].StoppingAsync(CancellationToken.None);
            Assert.False(workers[i].IsLeading);
            if (i == 4)
                break;
            await RecipeFixture.UntilAsync(() => workers[i + 1].IsLeading, "the next instance leads");
            TimeSpan gap = Stopwatch.GetElapsedTime(workers[i].Ended, workers[i + 1].Began);
            longest = gap > longest ? gap : longest;
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"The longest time without a leader was {longest.TotalMilliseconds:F1} ms.");
        Assert.InRange(longest, TimeSpan.Zero, TimeSpan.FromSeconds(20));
        foreach (CoordinationClient client in clients)
            await client.DisposeAsync();
    }

    /// <summary>Also checks that every watch stream reports a znode that was deleted and created again.</summary>
    [Fact]
    public async Task Watch_streams_converge_to_the_servers_state_after_random_writes_and_disconnects()
    {
        const int AtOnce = 6;
        const int Steps = 60;
        string server = await ServerAsync();
        await using var writer = FrozenTime.CreateClient(server, clock: Clock);
        int first = TestScale.Of(1, 1, Environment.TickCount & 0xFFFFFF);
        await Parallel.ForEachAsync(
            Enumerable.Range(first, TestScale.Of(8, 24, 1000)),
            new ParallelOptions { MaxDegreeOfParallelism = AtOnce },
            async (seed, _) =>
            {
                await using var history = new History(server, writer, seed, Clock);
                try
                {
                    await history.RunAsync(Steps);
                }
                catch (Exception e)
                {
                    throw new XunitException($"history {seed}: {e.Message}", e);
                }
            });
    }

    protected abstract Task<string> ServerAsync();

    private ServiceProvider Instance(string server)
    {
        var services = new ServiceCollection();
        services.AddLogging();
        services.AddCoordination(server).UseTestClock(Clock).PersistDataProtectionKeys();
        services.AddDataProtection().SetApplicationName("shop");
        return services.BuildServiceProvider();
    }

    private sealed class Runs
    {
        public TaskCompletionSource Second { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public List<long> Tokens { get; } = [];

        public bool StoppedInOrder { get; set; }
    }

    private sealed class FailsOnce(Runs runs) : ElectedBackgroundService
    {
        protected override async Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken)
        {
            runs.Tokens.Add(term.FencingToken);
            if (runs.Tokens.Count == 1)
                throw new InvalidOperationException("The first run fails.");

            runs.Second.TrySetResult();
            try
            {
                await Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
            }
            finally
            {
                // The service must still be the leader during cleanup, because it resigns only after this method returns.
                runs.StoppedInOrder = await term.ConfirmAsync(CancellationToken.None);
            }
        }
    }

    private sealed class Idle : ElectedBackgroundService
    {
        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
    }
}

public sealed class ApplicationOnEmbeddedServerTests : ApplicationContract, IAsyncDisposable
{
    private EmbeddedServer? _server;

    protected override TimeProvider Clock { get; } = new FakeTimeProvider();

    public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? ValueTask.CompletedTask;

    protected override async Task<string> ServerAsync() => (_server ??= await FrozenTime.StartServerAsync()).ConnectionString;
}
