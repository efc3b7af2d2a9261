using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes.Tests;

/// <summary>Releases and abandoned waits return in bounded time during an outage.</summary>
public sealed class OutageTests : IAsyncDisposable
{
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(50);

    private readonly FakeFixture _fixture = new();
    private readonly TaskCompletionSource _stop = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task During_an_outage_a_release_blocks_until_session_loss_and_then_finishes_in_the_background()
    {
        FakeClient client = _fixture.NewClient();
        IDistributedLockHandle handle = await client.CreateLock("/locks/outage").AcquireAsync();
        client.Outage = _stop.Task;
        Task released = handle.DisposeAsync().AsTask();
        Assert.False(released.IsCompleted);
        Assert.Equal(1, client.Holds);

        client.NoticeLoss();

        await released.WaitAsync(Hang.Limit);
        Assert.Equal(0, client.Holds);
        Assert.Single(_fixture.Tree.Children("/locks/outage"));
        _stop.SetResult();
        await RecipeFixture.UntilChildrenAsync(client, "/locks/outage", 0);
    }

    /// <summary>
    /// Disposal of a non-ephemeral node waits one extra session timeout, because closing the client would orphan the znode.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task During_an_outage_disposing_a_PersistentNode_returns_after_session_loss_and_deletes_the_znode_later(bool ephemeral)
    {
        FakeClient client = _fixture.NewClient();
        var time = new ObservedTimeProvider();
        var context = new RecipeContext(client, NullLogger.Instance, RecipeMetrics.Shared, time);
        var node = new PersistentNode(context, "/kept/outage", default, new() { Ephemeral = ephemeral });
        await node.WaitUntilPresentAsync();
        client.Outage = _stop.Task;
        client.Before = async (_, path, _) =>
        {
            if (!_stop.Task.IsCompleted)
                throw new ConnectionUnavailableException("No server responds.", path);
        };
        Task disposed = node.DisposeAsync().AsTask();
        Assert.False(disposed.IsCompleted);

        client.NoticeLoss();

        if (!ephemeral)
        {
            await time.WaitForTimerAsync(client.Session.Timeout);
            Assert.False(disposed.IsCompleted);
            time.Advance(client.Session.Timeout);
        }

        await disposed.WaitAsync(Hang.Limit);
        Assert.Single(_fixture.Tree.Children("/kept"));
        _stop.SetResult();
        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => _fixture.Tree.Children("/kept").Count == 0, "the node is gone");
    }

    [Fact]
    public async Task Disposing_a_barrier_handle_during_an_outage_blocks_until_the_session_is_lost()
    {
        FakeClient client = _fixture.NewClient();
        IBarrierStay stay = await client.CreateDoubleBarrier("/barriers/outage", 1).EnterAsync();
        client.Outage = _stop.Task;
        Task disposed = stay.DisposeAsync().AsTask();
        Assert.False(disposed.IsCompleted);

        client.NoticeLoss();

        await disposed.WaitAsync(Hang.Limit);
        _stop.SetResult();
    }

    [Fact]
    public async Task A_semaphore_times_out_even_if_its_cleanup_is_blocked()
    {
        FakeClient client = _fixture.NewClient();
        await using IDistributedSemaphoreHandle competitor = await _fixture.NewClient().CreateSemaphore("/locks/outage", 1).AcquireAsync();
        client.Outage = _stop.Task;

        Assert.Null(await client.CreateSemaphore("/locks/outage", 1).TryAcquireAsync(Short).AsTask().WaitAsync(Hang.Limit));

        _stop.SetResult();
        await RecipeFixture.UntilChildrenAsync(client, "/locks/outage/locks", 0);
    }

    /// <summary>The client could not check whether the leases are taken, so it must report an outage instead of a timeout.</summary>
    [Theory]
    [InlineData("create")]
    [InlineData("children")]
    public async Task A_semaphore_reports_an_unresponsive_server_and_leaves_no_znode(string unanswered)
    {
        FakeClient client = _fixture.NewClient();
        client.Before = (step, _, token) => step == unanswered ? Task.Delay(Timeout.Infinite, token) : Task.CompletedTask;
        var time = new ObservedTimeProvider();
        var locks = new DistributedLockProvider(new(client, NullLogger.Instance, RecipeMetrics.Shared, time), new());
        Task waiting = locks.CreateSemaphore("outage", 1).TryAcquireAsync(Short).AsTask();

        await time.AdvanceToTimerAsync(Short);
        time.Advance(client.OperationTimeout - Short);

        await Assert.ThrowsAsync<ConnectionUnavailableException>(() => waiting.WaitAsync(Hang.Limit));

        await RecipeFixture.UntilAsync(() => _fixture.Tree.Ephemerals().Count == 0 && client.Holds == 0, "no znode or hold remains");
    }

    [Fact]
    public async Task A_composite_lock_times_out_even_if_its_cleanup_is_blocked()
    {
        FakeClient client = _fixture.NewClient();
        await using IDistributedLockHandle competitor = await _fixture.NewClient().CreateLock("/locks/b").AcquireAsync();
        client.Outage = _stop.Task;

        Assert.Null(await client.CreateCompositeLock([(ZnodePath)"/locks/a", "/locks/b"]).TryAcquireAsync(Short).AsTask().WaitAsync(Hang.Limit));

        _stop.SetResult();
        await RecipeFixture.UntilChildrenAsync(client, "/locks/a", 0);
    }

    [Fact]
    public async Task An_elected_service_stops_when_the_hosts_shutdown_timeout_expires()
    {
        FakeClient client = _fixture.NewClient();
        var context = new RecipeContext(client, NullLogger.Instance, RecipeMetrics.Shared, TimeProvider.System);
        await using var leader = new Leader();
        leader.Attach(new LeaderLatch(context, "/leaders/outage", new LeaderLatchOptions()), NullLogger.Instance, TimeProvider.System, new());
        await leader.StartAsync(CancellationToken.None);
        await leader.Leads.Task.WaitAsync(Hang.Limit);
        client.Outage = _stop.Task;

        await leader.StoppingAsync(new(canceled: true)).WaitAsync(Hang.Limit);

        _stop.SetResult();
        await RecipeFixture.UntilChildrenAsync(client, "/leaders/outage", 0);
    }

    private sealed class Leader : ElectedBackgroundService
    {
        public TaskCompletionSource Leads { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override async Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken)
        {
            Leads.TrySetResult();
            await Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }
}
