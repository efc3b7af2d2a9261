using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Injects a failure, a cancellation or a session loss at each step of an acquisition. No znode may remain.</summary>
public sealed class LockFaultTests : IAsyncDisposable
{
    private const string Path = "/locks/faults";

    /// <summary>The steps of a contended acquisition: create, list, check the predecessor, wait for it, list again.</summary>
    private const int Steps = 5;

    private readonly FakeFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_waiter_whose_session_ends_at_any_step_queues_again_while_the_lock_is_still_held(int step)
    {
        (FakeClient client, FakeClient holder, IDistributedLockHandle held) = await HeldAsync();
        Task expired = AtStep(client, step, client.ExpireSession);
        Task<IDistributedLockHandle> waiting = client.CreateLock(Path).AcquireAsync().AsTask();

        await expired.WaitAsync(Hang.Limit);
        await RecipeFixture.UntilChildrenAsync(holder, Path, 2);

        await held.DisposeAsync();
        await (await waiting.WaitAsync(Hang.Limit)).DisposeAsync();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task Cancellation_at_each_step_leaves_no_znode(int step)
    {
        (FakeClient client, FakeClient holder, IDistributedLockHandle held) = await HeldAsync();
        using var cancel = new CancellationTokenSource();
        _ = AtStep(client, step, cancel.Cancel);
        ReleaseWhenWaiting(client, held, step);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            async () => await client.CreateLock(Path).AcquireAsync(cancellationToken: cancel.Token));

        await held.DisposeAsync();
        await RecipeFixture.UntilChildrenAsync(holder, Path, 0);
        Assert.Equal(0, client.Holds);
    }

    [Fact]
    public async Task Cancellation_between_a_create_and_its_reply_leaves_no_znode()
    {
        FakeClient client = _fixture.NewClient();
        using var cancel = new CancellationTokenSource();
        client.After = (_, _, token) =>
        {
            cancel.Cancel();
            token.ThrowIfCancellationRequested();
            return Task.CompletedTask;
        };

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            async () => await client.CreateLock(Path).AcquireAsync(cancellationToken: cancel.Token));

        await RecipeFixture.UntilChildrenAsync(client, Path, 0);
        Assert.Equal(0, client.Holds);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task After_session_expiry_at_any_step_the_lock_is_acquired_in_the_new_session(int step)
    {
        (FakeClient client, FakeClient _, IDistributedLockHandle held) = await HeldAsync();
        Task reached = AtStep(client, step, client.ExpireSession);
        ReleaseWhenWaiting(client, held, step);

        Task<IDistributedLockHandle> acquiring = client.CreateLock(Path).AcquireAsync().AsTask();
        await reached.WaitAsync(Hang.Limit);
        await held.DisposeAsync();

        await using IDistributedLockHandle handle = await acquiring.WaitAsync(Hang.Limit);
        Assert.True(await handle.ConfirmAsync());
        Assert.Equal(client.Session.Id, _fixture.Tree.Find(handle.HolderPath!.Value)!.Stat.EphemeralOwner);
        Assert.Single(_fixture.Tree.Children(Path));
    }

    [Fact]
    public async Task Lock_ownership_can_be_confirmed_and_its_loss_detected_while_the_servers_reject_writes()
    {
        FakeClient client = _fixture.NewClient();
        await using IDistributedLockHandle handle = await client.CreateLock(Path).AcquireAsync();
        client.Before = static (step, path, _) => step == "multi" ? throw FakeClient.DiskFullError(path) : Task.CompletedTask;

        Assert.True(await handle.ConfirmAsync());
        await _fixture.NewClient().DeleteAsync(handle.HolderPath!.Value);
        Assert.False(await handle.ConfirmAsync());
        await RecipeFixture.UntilCancelledAsync(handle.HandleLostToken);
    }

    [Fact]
    public async Task A_downgraded_lock_is_confirmed_and_its_loss_detected_while_the_servers_reject_writes()
    {
        FakeClient client = _fixture.NewClient();
        IDistributedWriteLockHandle writing = await client.CreateReaderWriterLock(Path).AcquireWriteLockAsync();
        await using IDistributedLockHandle reading = await writing.DowngradeToReadLockAsync();
        client.Before = static (step, path, _) => step == "multi" ? throw FakeClient.DiskFullError(path) : Task.CompletedTask;

        Assert.True(await reading.ConfirmAsync());
        await _fixture.NewClient().DeleteAsync(reading.HolderPath!.Value);
        Assert.False(await reading.ConfirmAsync());
        await RecipeFixture.UntilCancelledAsync(reading.HandleLostToken);
    }

    [Fact]
    public async Task A_composite_lock_is_confirmed_and_its_loss_detected_while_the_servers_reject_writes()
    {
        FakeClient client = _fixture.NewClient();
        await using IDistributedCompositeLockHandle handle = await client.CreateCompositeLock([Path, "/locks/other"]).AcquireAsync();
        client.Before = static (step, path, _) => step == "multi" ? throw FakeClient.DiskFullError(path) : Task.CompletedTask;

        Assert.True(await handle.ConfirmAsync());
        await _fixture.NewClient().DeleteAsync(handle.Holds[1].HolderPath!.Value);
        Assert.False(await handle.ConfirmAsync());
        await RecipeFixture.UntilCancelledAsync(handle.HandleLostToken);
    }

    [Fact]
    public async Task A_waiter_keeps_waiting_when_the_server_throttles_its_requests()
    {
        (FakeClient client, _, IDistributedLockHandle held) = await HeldAsync();
        var again = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int waits = 0;
        client.Before = (step, path, _) =>
        {
            if (step == "wait" && ++waits == 1)
                throw new CoordinationException(ErrorCode.ThrottledOp, "Too many requests.", path);
            if (waits == 2)
                again.TrySetResult();
            return Task.CompletedTask;
        };
        Task<IDistributedLockHandle> acquiring = client.CreateLock(Path).AcquireAsync().AsTask();
        await Task.WhenAny(again.Task, acquiring).WaitAsync(Hang.Limit);

        await held.DisposeAsync();

        await using IDistributedLockHandle handle = await acquiring.WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_lock_znode_created_in_a_session_presumed_lost_is_created_again_in_the_new_session()
    {
        FakeClient client = _fixture.NewClient();
        int creates = 0;
        client.After = (step, _, _) =>
        {
            // The client's session deadline passes, but the server still has the session and its znode.
            if (step == "create" && creates++ == 0)
                client.NoticeLoss();
            return Task.CompletedTask;
        };

        await using IDistributedLockHandle handle = await client.CreateLock(Path).AcquireAsync();

        Assert.Equal(2, creates);
        Assert.Equal(client.Session.Id, _fixture.Tree.Find(handle.HolderPath!.Value)!.Stat.EphemeralOwner);
        await RecipeFixture.UntilChildrenAsync(client, Path, 1);
    }

    [Fact]
    public async Task A_failed_create_is_reported_and_leaves_no_znode()
    {
        FakeClient client = _fixture.NewClient();
        client.After = static (_, path, _) => throw new OutcomeUnknownException("The reply was lost.", path);

        await Assert.ThrowsAsync<OutcomeUnknownException>(async () => await client.CreateLock(Path).AcquireAsync());

        Assert.Empty(_fixture.Tree.Children(Path));
        Assert.Equal(0, client.Holds);
    }

    [Fact]
    public async Task A_waiter_keeps_its_queue_position_after_a_connection_failure()
    {
        (FakeClient client, FakeClient holder, IDistributedLockHandle held) = await HeldAsync();
        int failures = 0;
        client.Before = (step, path, _) => step == "wait" && failures++ < 2
            ? throw new ConnectionUnavailableException("No server responds.", path)
            : Task.CompletedTask;
        Task<IDistributedLockHandle> waiting = client.CreateLock(Path).AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(holder, Path, 2);
        IReadOnlyList<string> before = _fixture.Tree.Children(Path);
        await RecipeFixture.UntilAsync(() => failures > 2, "the wait was tried again");

        Assert.Equal(before, _fixture.Tree.Children(Path));
        await held.DisposeAsync();
        await using IDistributedLockHandle handle = await waiting.WaitAsync(Hang.Limit);
        Assert.Contains(handle.HolderPath!.Value.Name, before);
    }

    /// <summary>The outage outlasts the session, and the servers come back with full disks.</summary>
    [Fact]
    public async Task A_waiter_whose_session_expired_in_an_outage_retries_until_it_rejoins_the_queue()
    {
        (FakeClient client, FakeClient holder, IDistributedLockHandle held) = await HeldAsync();
        Task<IDistributedLockHandle> waiting = client.CreateLock(Path).AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(holder, Path, 2);
        int entries = 0;
        client.Before = (step, path, _) => step != "create" || ++entries > 2
            ? Task.CompletedTask
            : throw (entries == 1 ? new ConnectionUnavailableException("No server responds.", path) : FakeClient.DiskFullError(path));

        client.ExpireSession();
        await held.DisposeAsync();

        await using IDistributedLockHandle handle = await waiting.WaitAsync(Hang.Limit);
        Assert.Equal(3, entries);
        Assert.True(await handle.ConfirmAsync());
    }

    /// <summary>A waiter keeps only its predecessor's name. If each kept the whole listing, memory would grow quadratically.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_waiter_does_not_keep_the_list_of_all_contenders_in_memory(bool listedByCreate)
    {
        (FakeClient client, FakeClient _, IDistributedLockHandle held) = await HeldAsync();
        client.ListsSiblings = listedByCreate;
        var waits = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        client.Before = (step, _, _) =>
        {
            if (step == "wait")
                waits.TrySetResult();
            return Task.CompletedTask;
        };

        Task<IDistributedLockHandle> waiting = client.CreateLock(Path).AcquireAsync().AsTask();
        await waits.Task.WaitAsync(Hang.Limit);

        Assert.NotEmpty(client.Lists);
        await RecipeFixture.UntilAsync(
            () =>
            {
                GC.Collect();
                return Task.FromResult(client.Lists.All(static list => !list.IsAlive));
            },
            "the listings are garbage-collected");
        Assert.False(waiting.IsCompleted);
        await held.DisposeAsync();
        await (await waiting.WaitAsync(Hang.Limit)).DisposeAsync();
    }

    [Fact]
    public async Task A_lock_calls_HoldSession_before_creating_its_znode_and_ends_that_hold_when_the_lock_is_released()
    {
        FakeClient client = _fixture.NewClient();
        int atCreate = -1;
        client.Before = (step, _, _) =>
        {
            if (step == "create")
                atCreate = client.Holds;
            return Task.CompletedTask;
        };

        IDistributedLockHandle handle = await client.CreateLock(Path).AcquireAsync();

        Assert.Equal((1, 1), (atCreate, client.Holds));
        await handle.DisposeAsync();
        Assert.Equal(0, client.Holds);
    }

    [Fact]
    public async Task A_disconnect_loses_the_lock_with_HoldPolicy_Standard_but_not_by_default()
    {
        FakeClient client = _fixture.NewClient();
        await using IDistributedLockHandle patient = await client.CreateLock("/locks/patient").AcquireAsync();
        await using IDistributedLockHandle strict = await client.CreateLock("/locks/strict", new() { Policy = HoldPolicy.Standard }).AcquireAsync();

        client.Flap();

        await RecipeFixture.UntilCancelledAsync(strict.HandleLostToken);
        Assert.False(patient.HandleLostToken.IsCancellationRequested);
        Assert.True(await patient.ConfirmAsync());
        Assert.False(await strict.ConfirmAsync());
    }

    [Theory]
    [InlineData("disposal")]
    [InlineData("session timeout")]
    [InlineData("session loss")]
    public async Task After_a_disconnect_a_Standard_holder_blocks_others_until(string end)
    {
        FakeClient client = _fixture.NewClient();
        ObservedTimeProvider time = new();
        DistributedLock mutex = new(RecipeContext.Of(client) with { Time = time }, Path, Path, new() { Policy = HoldPolicy.Standard });
        await using IDistributedLockHandle handle = await mutex.AcquireAsync();

        client.Flap();
        await RecipeFixture.UntilCancelledAsync(handle.HandleLostToken);
        time.Advance(client.Session.Timeout - TimeSpan.FromMilliseconds(1));
        await using IDistributedLockHandle? early = await _fixture.NewClient().CreateLock(Path).TryAcquireAsync(TimeSpan.FromMilliseconds(50));
        Assert.Null(early);

        if (end == "disposal")
            await handle.DisposeAsync();
        else if (end == "session timeout")
            time.Advance(TimeSpan.FromMilliseconds(1));
        else
            client.NoticeLoss();
        await RecipeFixture.UntilChildrenAsync(client, Path, 0);
        await RecipeFixture.UntilAsync(() => client.Holds == 0, "the session is no longer held");
    }

    [Fact]
    public async Task Acquiring_with_an_exhausted_sequence_counter_fails_and_suggests_deleting_the_lock_path()
    {
        FakeClient client = _fixture.NewClient();
        await client.CreateAsync(Path, default, new() { CreateParents = true });
        _fixture.Tree.SetSequence(Path, int.MaxValue - 1);

        await using IDistributedLockHandle last = await client.CreateLock(Path).AcquireAsync();
        SequenceExhaustedException exhausted = await Assert.ThrowsAsync<SequenceExhaustedException>(
            async () => await client.CreateLock(Path).TryAcquireAsync());

        Assert.Equal((ZnodePath)Path, exhausted.Path);
        Assert.Contains($"delete {Path}", exhausted.Message, StringComparison.Ordinal);
        await RecipeFixture.UntilChildrenAsync(client, Path, 1);
    }

    [Theory]
    [InlineData(-2)]
    [InlineData(-1000)]
    public async Task A_negative_timeout_is_rejected(int milliseconds)
    {
        FakeClient client = _fixture.NewClient();

        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(
            async () => await client.CreateLock(Path).TryAcquireAsync(TimeSpan.FromMilliseconds(milliseconds)));
    }

    [Fact]
    public async Task Acquiring_with_an_already_cancelled_token_sends_no_request()
    {
        FakeClient client = _fixture.NewClient();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            async () => await client.CreateLock(Path).TryAcquireAsync(cancellationToken: new(canceled: true)));

        Assert.Null(_fixture.Tree.Find(Path));
    }

    private async Task<(FakeClient Client, FakeClient Holder, IDistributedLockHandle Held)> HeldAsync()
    {
        FakeClient holder = _fixture.NewClient();
        IDistributedLockHandle held = await holder.CreateLock(Path).AcquireAsync();
        return (_fixture.NewClient(), holder, held);
    }

    /// <summary>Runs an action once, just before the client's step with the given index.</summary>
    private static Task AtStep(FakeClient client, int step, Action action)
    {
        Assert.InRange(step, 0, Steps - 1);
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int taken = 0;
        client.Before = (_, _, _) =>
        {
            // Increment atomically, because a waiter checks and watches its predecessor concurrently.
            if (Interlocked.Increment(ref taken) == step + 1)
            {
                action();
                reached.SetResult();
            }

            return Task.CompletedTask;
        };
        return reached.Task;
    }

    /// <summary>Releases the lock when the client starts to wait, so that the steps after the wait are reached.</summary>
    private static void ReleaseWhenWaiting(FakeClient client, IDistributedLockHandle held, int step)
    {
        Func<string, ZnodePath, CancellationToken, Task> inner = client.Before!;
        client.Before = async (name, path, token) =>
        {
            await inner(name, path, token);
            if (name == "wait" && step > 3)
                await held.DisposeAsync();
        };
    }
}
