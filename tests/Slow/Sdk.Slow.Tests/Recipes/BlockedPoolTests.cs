using System.Diagnostics;
using System.Xml.Linq;
using Coordination.Client;
using Coordination.Sdk.Slow.Tests;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Mutual exclusion must not depend on an available thread-pool thread.</summary>
[Collection(nameof(Exclusive))]
[Trait("Category", "Safety")]
public sealed class BlockedPoolTests
{
    private const int Blockers = 256;

    [Fact]
    public async Task Holders_are_told_in_time_that_they_lost_a_lock_even_if_the_thread_pool_is_blocked()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using var proxy = FaultProxy.Start(server.ConnectionString);
        await using var client = CoordinationClient.Create(proxy.ConnectionString, static o => o.SessionTimeout = TimeSpan.FromSeconds(4));
        IDistributedLockHandle hold = await client.CreateLock("/locks/pool").AcquireAsync(cancellationToken: TestContext.Current.CancellationToken);
        IDistributedCompositeLockHandle several = await client.CreateCompositeLock(["/locks/a", "/locks/b"])
            .AcquireAsync(cancellationToken: TestContext.Current.CancellationToken);
        await using var leader = new Leader();
        var context = new RecipeContext(client, NullLogger.Instance, RecipeMetrics.Shared, TimeProvider.System);
        leader.Attach(new LeaderLatch(context, "/leaders/pool", new LeaderLatchOptions()), NullLogger.Instance, TimeProvider.System, new());
        await leader.StartAsync(CancellationToken.None);
        CancellationToken body = await leader.Body.Task.WaitAsync(Hang.Limit);
        using var end = new CancellationTokenSource();
        var partition = new TaskCompletionSource<CancellationToken>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task partitions = client.CreatePartitioner("/partitions/pool", ["one"]).RunAsync((_, token) => BodyAsync(partition, token), end.Token);
        CancellationToken work = await partition.Task.WaitAsync(Hang.Limit);
        TimeSpan timeout = client.Session.Timeout;
        proxy.BlackHole();

        var seen = new TaskCompletionSource<(bool Lost, TimeSpan After)>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var linkedToHold = CancellationTokenSource.CreateLinkedTokenSource(hold.HandleLostToken, end.Token);
        using var linkedToBody = CancellationTokenSource.CreateLinkedTokenSource(body, end.Token);
        CancellationToken[] tokens = [hold.HandleLostToken, several.HandleLostToken, body, work, linkedToHold.Token, linkedToBody.Token];
        new Thread(() => seen.SetResult(WhileThePoolIsBlocked(() => WaitFor(timeout * 3, tokens)))) { IsBackground = true }.Start();
        (bool lost, TimeSpan after) = await seen.Task;

        Assert.True(lost);
        Assert.True(after < timeout, $"Lost after {after}, but another client may hold the lock after {timeout}.");
        Assert.Equal(TimeSpan.Zero, hold.SafeFor);
        await end.CancelAsync();
        await partitions.WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task Token_sources_linked_to_a_lost_lock_are_canceled_even_if_the_thread_pool_is_blocked()
    {
        var clock = new FakeTimeProvider();
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using EmbeddedLink link = server.OpenLink();
        await using CoordinationClient client = FrozenTime.CreateClient(link.ConnectionString, clock: clock);
        await using ILeaderLatch latch = client.CreateLeaderLatch("/leaders/linked");
        IDistributedCompositeLockHandle composite = await client.CreateCompositeLock(["/locks/a", "/locks/b"]).AcquireAsync();
        IFenced[] owners =
        [
            await client.CreateLock("/locks/linked").AcquireAsync(),
            await client.CreateReaderWriterLock("/locks/read").AcquireReadLockAsync(),
            await client.CreateReaderWriterLock("/locks/write").AcquireWriteLockAsync(),
            await latch.WaitForLeadershipAsync(),
            (await client.CreateJobLease("/jobs/linked").TryBeginAsync())!,
            composite.Holds[0],
        ];
        IDistributedQueue queue = client.CreateQueue("/queues/linked");
        await queue.PutAsync("item"u8.ToArray());
        List<CancellationTokenSource> sources =
        [
            .. owners.Select(static owner => owner.CreateLinkedTokenSource()),
            composite.CreateLinkedTokenSource(),
            (await client.CreateSemaphore("/locks/one", 1).AcquireAsync()).CreateLinkedTokenSource(),
            (await client.CreateSemaphore("/locks/two", 2).AcquireAsync(2)).CreateLinkedTokenSource(),
            (await queue.TakeAsync().FirstAsync()).CreateLinkedTokenSource(),
        ];
        link.Block();

        bool[] canceled = await OnOwnThreadAsync(() => WhileThePoolIsBlocked(() =>
        {
            // The client cancels token sources in the order in which they were linked, so this one is canceled last.
            using var last = new CancellationTokenSource();
            using IDisposable linked = client.Session.CancelWhenLost(last);
            clock.Advance(client.Session.Timeout);
            Assert.True(last.Token.WaitHandle.WaitOne(Hang.Limit));
            return sources.Select(static source => source.IsCancellationRequested).ToArray();
        }));

        link.Restore();
        sources.ForEach(static source => source.Dispose());
        Assert.Equal(sources.Select(static _ => true), canceled);
    }

    [Fact]
    public async Task A_timeout_caused_by_thread_pool_starvation_blames_the_thread_pool_and_not_the_server()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using CoordinationClient client =
            FrozenTime.CreateClient(server.ConnectionString, static o => o.OperationTimeout = TimeSpan.FromSeconds(1));
        await client.ConnectAsync();
        var context = RecipeContext.Of(client);

        // StepAsync simulates a response whose continuation runs only after the backlog has cleared. The backlog must keep moving, because
        // a timer that is due together with another one waits in the thread pool's queue.
        var cleared = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        CancellationToken requests = default;
        Task<bool> call = await OnOwnThreadAsync(() => WhileThePoolIsBlocked(StartAndTimeOut, requeueAfter: TimeSpan.FromMilliseconds(5)));
        cleared.SetResult();

        string message = (await Assert.ThrowsAsync<ConnectionUnavailableException>(() => call)).Message;
        Assert.Contains("thread pool is starved", message, StringComparison.Ordinal);
        Assert.DoesNotContain("no server responded", message, StringComparison.Ordinal);

        Task<bool> StartAndTimeOut()
        {
            Task<bool> running = WaitLimit.RunAsync(context, "/locks/pool", TimeSpan.Zero, StepAsync, CancellationToken.None);
            Assert.True(requests.WaitHandle.WaitOne(Hang.Limit));
            return running;
        }

        async Task<bool> StepAsync(WaitLimit limit, CancellationToken token)
        {
            requests = token;
            await cleared.Task;
            token.ThrowIfCancellationRequested();
            return true;
        }
    }

    [Fact]
    public async Task ConnectAsync_does_not_time_out_if_it_connected_in_time_but_the_thread_pool_is_blocked()
    {
        var clock = new FakeTimeProvider();
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using CoordinationClient client = FrozenTime.CreateClient(
            server.ConnectionString, static o => o.ConnectTimeout = TimeSpan.FromSeconds(1), clock);

        Task<SessionInfo> connecting = await OnOwnThreadAsync(() => WhileThePoolIsBlocked(() =>
        {
            Task<SessionInfo> call = client.ConnectAsync().AsTask();

            // Wait until the client is connected. The first call may need the blocked thread pool to complete, so poll with new calls,
            // which complete synchronously once the client is connected.
            Assert.True(SpinWait.SpinUntil(() => client.ConnectAsync().AsTask().IsCompleted, Hang.Limit));
            clock.Advance(TimeSpan.FromSeconds(1));
            return call;
        }));

        Assert.NotEqual(0, (await connecting).Id);
    }

    [Fact]
    public async Task Data_protection_keys_are_read_and_written_while_the_thread_pool_is_blocked()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        var services = new ServiceCollection();
        services.AddLogging();
        services.AddCoordination(server.ConnectionString).PersistDataProtectionKeys();
        await using ServiceProvider provider = services.BuildServiceProvider();
        IXmlRepository keys = provider.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository!;
        Assert.Empty(keys.GetAllElements());

        var seen = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var caller = new Thread(() => keys.StoreElement(new XElement("key", keys.GetAllElements().Count), "key-1")) { IsBackground = true };
        new Thread(() => seen.SetResult(WhileThePoolIsBlocked(CallerEnds))) { IsBackground = true }.Start();

        Assert.True(await seen.Task);
        Assert.Equal("0", Assert.Single(keys.GetAllElements()).Value);

        bool CallerEnds()
        {
            caller.Start();
            return caller.Join(TimeSpan.FromSeconds(20));
        }
    }

    private static Task<T> OnOwnThreadAsync<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static (bool Lost, TimeSpan After) WaitFor(TimeSpan limit, CancellationToken[] tokens)
    {
        var clock = Stopwatch.StartNew();
        bool lost = WaitHandle.WaitAll([.. tokens.Select(static token => token.WaitHandle)], limit);
        return (lost, clock.Elapsed);
    }

    private static T WhileThePoolIsBlocked<T>(Func<T> observe, TimeSpan? requeueAfter = null)
    {
        // Earlier tests can leave many threads, and only a backlog larger than their number counts as starvation.
        int blockers = Blockers + (2 * ThreadPool.ThreadCount);
        using var release = new ManualResetEventSlim();
        using var ended = new CountdownEvent(blockers);
        for (int i = 0; i < blockers; i++)
            ThreadPool.UnsafeQueueUserWorkItem(Block, null);

        try
        {
            return observe();
        }
        finally
        {
            release.Set();
            ended.Wait();
        }

        void Block(object? state)
        {
            if (release.Wait(requeueAfter ?? Timeout.InfiniteTimeSpan))
                ended.Signal();
            else
                ThreadPool.UnsafeQueueUserWorkItem(Block, null);
        }
    }

    private static Task BodyAsync(TaskCompletionSource<CancellationToken> begun, CancellationToken token)
    {
        begun.TrySetResult(token);
        return Task.Delay(Timeout.Infinite, token);
    }

    private sealed class Leader : ElectedBackgroundService
    {
        public TaskCompletionSource<CancellationToken> Body { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => BodyAsync(Body, stoppingToken);
    }
}
