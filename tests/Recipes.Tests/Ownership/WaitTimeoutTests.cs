using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes.Tests;

/// <summary>
/// A recipe's wait must time out only when another client blocks the caller, never because of an outage or a slow server.
/// </summary>
public sealed class WaitTimeoutTests : IAsyncDisposable
{
    private const string Path = "/locks/a";

    private readonly FakeFixture _fixture = new();
    private readonly ObservedTimeProvider _time = new();

    public static TheoryData<string> Recipes =>
        ["lock", "medallion", "read", "write", "semaphore", "leases", "composite", "barrier", "enter"];

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Theory]
    [MemberData(nameof(Recipes))]
    public async Task The_first_attempt_to_acquire_completes_even_if_it_takes_longer_than_the_timeout(string recipe)
    {
        FakeClient client = _fixture.NewClient();
        await UnblockedAsync(recipe);
        client.Before = (_, _, _) =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(30));
            return Task.CompletedTask;
        };

        Assert.True(await TryAsync(recipe, client, TimeSpan.FromMilliseconds(10)));
    }

    [Theory]
    [MemberData(nameof(Recipes))]
    public async Task Zero_timeout_succeeds_if_nothing_blocks_the_caller(string recipe)
    {
        await UnblockedAsync(recipe);

        Assert.True(await TryAsync(recipe, _fixture.NewClient(), TimeSpan.Zero));
    }

    [Theory]
    [MemberData(nameof(Recipes))]
    public async Task TimeSpan_MaxValue_is_a_valid_timeout(string recipe)
    {
        Func<Task> unblock = await BlockAsync(recipe);
        FakeClient client = _fixture.NewClient();
        Task blocked = WhenBlocked(client);
        Task<bool> waiting = TryAsync(recipe, client, TimeSpan.MaxValue, TimeProvider.System);
        await Task.WhenAny(blocked, waiting).WaitAsync(Hang.Limit);

        await unblock();

        Assert.True(await waiting);
    }

    [Theory]
    [MemberData(nameof(Recipes))]
    public async Task Timeout_of_a_year_elapses_after_a_year(string recipe)
    {
        await BlockAsync(recipe);
        FakeClient client = _fixture.NewClient();
        Task blocked = WhenBlocked(client);
        Task<bool> waiting = TryAsync(recipe, client, TimeSpan.FromDays(365));
        await blocked.WaitAsync(Hang.Limit);

        _time.Advance(TimeSpan.FromDays(364));
        Assert.False(waiting.IsCompleted);
        _time.Advance(TimeSpan.FromDays(1));

        Assert.False(await waiting);
    }

    [Theory]
    [MemberData(nameof(Recipes))]
    public async Task Server_that_stops_responding_is_reported_within_the_operation_timeout(string recipe)
    {
        await BlockAsync(recipe);
        FakeClient client = _fixture.NewClient();
        Task blocked = WhenBlocked(client);
        Task<bool> waiting = TryAsync(recipe, client, TimeSpan.FromSeconds(2));
        await blocked.WaitAsync(Hang.Limit);
        client.Before = static (step, _, token) => step is "create" or "children" or "exists"
            ? Task.Delay(Timeout.Infinite, token)
            : Task.CompletedTask;

        _time.Advance(TimeSpan.FromSeconds(2));
        _time.Advance(client.OperationTimeout - TimeSpan.FromSeconds(2));

        await Assert.ThrowsAsync<ConnectionUnavailableException>(() => waiting);
    }

    [Theory]
    [MemberData(nameof(Recipes))]
    public async Task Unreachable_server_is_reported_as_an_outage(string recipe)
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        proxy.RefusesConnections = true;
        await using var client = FrozenTime.CreateClient(proxy.ConnectionString, clock: _time);

        Task waiting = TryAsync(recipe, client, TimeSpan.FromMilliseconds(10));
        await _time.AdvanceUntilAsync(client.OperationTimeout, () => waiting.IsCompleted, "the call fails");

        await Assert.ThrowsAsync<ConnectionUnavailableException>(() => waiting);
    }

    [Fact]
    public async Task Outage_during_a_long_wait_is_reported_on_timeout_and_on_cancellation()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using var holder = FrozenTime.CreateClient(server.ConnectionString);
        await using var client = TestClient.Create(proxy.ConnectionString);
        await using IDistributedLockHandle held = await holder.CreateLock(Path).AcquireAsync();
        using var cancel = new CancellationTokenSource();
        Task timed = TryAsync("lock", client, TimeSpan.FromMinutes(1));
        Task canceled = client.CreateLock(Path).AcquireAsync(cancellationToken: cancel.Token).AsTask();
        await RecipeFixture.UntilChildrenAsync(holder, Path, 3);
        proxy.RefusesConnections = true;
        proxy.CutAll();
        await RecipeFixture.UntilAsync(() => proxy.AcceptedConnections > 2, "a reconnect has failed");

        _time.Advance(TimeSpan.FromMinutes(1));
        await cancel.CancelAsync();

        var outage = await Assert.ThrowsAsync<ConnectionUnavailableException>(() => timed);
        Assert.Contains(proxy.ConnectionString, outage.Message, StringComparison.Ordinal);
        var cancellation = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => canceled);
        Assert.IsType<ConnectionUnavailableException>(cancellation.InnerException);
    }

    [Fact]
    public async Task Composite_lock_may_exceed_the_operation_timeout_while_the_server_keeps_responding()
    {
        FakeClient client = _fixture.NewClient();
        client.Before = (step, _, _) =>
        {
            if (step is "create" or "children")
                _time.Advance(client.OperationTimeout / 3);
            return Task.CompletedTask;
        };
        var locks = new DistributedLockProvider(new(client, NullLogger.Instance, RecipeMetrics.Shared, _time), new());

        Assert.NotNull(await locks.CreateCompositeLock("a", "b", "c", "d").TryAcquireAsync());
    }

    [Fact]
    public async Task A_job_lease_is_still_acquired_if_the_session_expires_during_TryBeginAsync()
    {
        FakeClient client = _fixture.NewClient();
        client.Before = (step, path, _) =>
        {
            if (step == "exists" && path.Parent.Name == "running")
            {
                client.Before = null;
                client.ExpireSession();
            }

            return Task.CompletedTask;
        };

        await using IJobRun? run = await client.CreateJobLease("/jobs/report").TryBeginAsync();

        Assert.NotNull(run);
    }

    /// <summary>Completes when the client starts to watch the znode that blocks it.</summary>
    private static Task WhenBlocked(FakeClient client)
    {
        var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        // Ignore child views, because a semaphore watches its leases even before it has to wait.
        client.Shown = view => _ = view is ZnodeView && blocked.TrySetResult();
        client.Before = (step, _, _) =>
        {
            if (step is "wait" or "watch")
                blocked.TrySetResult();
            return Task.CompletedTask;
        };
        return blocked.Task;
    }

    private async Task UnblockedAsync(string recipe) => await (await BlockAsync(recipe))();

    /// <summary>Arranges for the recipe's next wait to block, and returns a function that unblocks it.</summary>
    private async Task<Func<Task>> BlockAsync(string recipe)
    {
        FakeClient other = _fixture.NewClient();
        if (recipe == "enter")
        {
            return async () =>
            {
                await other.CreateAsync($"{Path}/peer", default, new() { Kind = CreateKind.Ephemeral, CreateParents = true });
                if (_fixture.Tree.Children(Path).Count == 2)
                    await other.CreateAsync($"{Path}/ready");
            };
        }

        if (recipe == "barrier")
        {
            await other.CreateBarrier(Path).CloseAsync();
            return () => other.CreateBarrier(Path).OpenAsync().AsTask();
        }

        IAsyncDisposable held = recipe switch
        {
            "read" or "write" => await other.CreateReaderWriterLock(Path).AcquireWriteLockAsync(),
            "semaphore" or "leases" => await other.CreateSemaphore(Path, 2).AcquireAsync(2),
            _ => await other.CreateLock(Path).AcquireAsync(),
        };
        return () => held.DisposeAsync().AsTask();
    }

    /// <summary>Calls the waiting method of a recipe. Returns false if the call timed out.</summary>
    private Task<bool> TryAsync(string recipe, ICoordinationClient client, TimeSpan timeout, TimeProvider? time = null)
    {
        var context = new RecipeContext(client, NullLogger.Instance, RecipeMetrics.Shared, time ?? _time);
        var locks = new DistributedLockProvider(
            context, new() { Naming = recipe == "medallion" ? ContenderNaming.Medallion : ContenderNaming.Curator });
        return RunAsync().WaitAsync(Hang.Limit);

        async Task<bool> RunAsync()
        {
            try
            {
                if (recipe == "barrier")
                    await new DistributedBarrier(context, Path).WaitAsync(timeout);
                object? result = recipe switch
                {
                    "barrier" => recipe,
                    "enter" => await new DistributedDoubleBarrier(context, Path, 2).EnterAsync(timeout),
                    "read" => await locks.CreateReaderWriterLock("a").TryAcquireReadLockAsync(timeout),
                    "write" => await locks.CreateReaderWriterLock("a").AcquireWriteLockAsync(timeout),
                    "semaphore" => await locks.CreateSemaphore("a", 2).TryAcquireAsync(timeout),
                    "leases" => await locks.CreateSemaphore("a", 2).AcquireAsync(2, timeout),
                    "composite" => await locks.CreateCompositeLock("a", "b").TryAcquireAsync(timeout),
                    _ => await locks.CreateLock("a").TryAcquireAsync(timeout),
                };
                return result is not null;
            }
            catch (TimeoutException)
            {
                return false;
            }
        }
    }
}
