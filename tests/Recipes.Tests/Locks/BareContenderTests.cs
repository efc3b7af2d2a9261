using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Medallion-style contenders have no unique prefix. The lock must still identify its own znode and never leave it behind.
/// </summary>
public sealed class BareContenderTests
{
    private const string Path = "/locks/bare";

    private static readonly LockOptions Options = new() { Naming = ContenderNaming.Medallion };

    [Fact]
    public async Task A_failed_attempt_leaves_no_znode_in_a_detached_session()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using var holder = FrozenTime.CreateClient(server.ConnectionString);
        await using var leaving = FrozenTime.CreateClient(server.ConnectionString);
        await using IDistributedLockHandle held = await holder.CreateLock(Path, Options).AcquireAsync(Hang.Limit);

        Assert.Null(await leaving.CreateLock(Path, Options).TryAcquireAsync());
        Assert.NotNull(await leaving.DetachAsync());

        Assert.Single(await RecipeFixture.ChildrenAsync(holder, Path));
    }

    [Theory]
    [InlineData(ContenderNaming.Medallion)]
    [InlineData(ContenderNaming.Curator)]
    public async Task A_lost_create_reply_is_recovered_after_a_request_to_release(ContenderNaming ofWhoAsks)
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        FakeClient other = fixture.NewClient();
        await using IDistributedLockHandle elsewhere = await client.CreateLock("/locks/other", Options).AcquireAsync();
        client.After = async (step, path, token) =>
        {
            if (step != "create")
                return;
            client.After = null;
            Assert.True(await other.CreateLock(Path, new() { Naming = ofWhoAsks }).RequestReleaseAsync(token));
            throw new OutcomeUnknownException("The reply was lost.", path);
        };

        await using IDistributedLockHandle handle = await client.CreateLock(Path, Options).AcquireAsync(Hang.Limit);

        Assert.Single(fixture.Tree.Children(Path));
        await RecipeFixture.UntilCancelledAsync(handle.ReleaseRequestedToken);
    }

    [Fact]
    public async Task A_lost_lock_is_still_detected_after_a_throttled_read()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();

        // The holder watches its znode after a delay, which must not elapse before the fault is in place.
        var time = new ObservedTimeProvider();
        var locks = new DistributedLockProvider(RecipeContext.Of(client) with { Time = time }, Options);
        await using IDistributedLockHandle held = await locks.CreateLockAt(Path).AcquireAsync();
        var refused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        client.Before = (step, path, _) => step == "exists" && refused.TrySetResult()
            ? throw new CoordinationException(ErrorCode.ThrottledOp, "Too many requests.", path)
            : Task.CompletedTask;
        await time.AdvanceUntilAsync(refused.Task, TimeSpan.FromSeconds(1));

        await fixture.NewClient().DeleteAsync($"{Path}/{fixture.Tree.Children(Path).Single()}");

        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => held.HandleLostToken.IsCancellationRequested, "the lock is lost");
    }

    [Fact]
    public async Task A_release_rejected_for_a_full_disk_returns_and_retries_in_the_background()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        IDistributedLockHandle handle = await client.CreateLock(Path, Options).AcquireAsync();
        client.Before = static (step, path, _) => step == "delete" ? throw FakeClient.NoRoom(path) : Task.CompletedTask;

        await handle.DisposeAsync().AsTask().WaitAsync(Hang.Limit);

        Assert.Single(fixture.Tree.Children(Path));

        // The session must not be handed over yet, because the next process would not delete this znode.
        Assert.NotEqual(0, client.Holds);
        client.Before = null;
        await RecipeFixture.UntilChildrenAsync(client, Path, 0);
        await RecipeFixture.UntilAsync(() => client.Holds == 0, "nothing needs the session any more");
    }

    /// <summary>Waiters retry repeatedly during an outage. A search for each attempt would flood the servers when they return.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_create_that_was_not_sent_or_was_rejected_starts_no_search(bool isRefused)
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        client.Before = (step, path, token) => step == "create"
            ? throw (isRefused ? FakeClient.NoRoom(path) : new ConnectionUnavailableException("No server answers.", path))
            : Task.Delay(Timeout.Infinite, token);

        await Assert.ThrowsAnyAsync<CoordinationException>(async () => await client.CreateLock(Path, Options).AcquireAsync());

        // A pending search would hold the session.
        Assert.Equal(0, client.Holds);
    }

    [Fact]
    public async Task Cancellation_between_a_create_and_its_reply_leaves_nothing()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        using var cancel = new CancellationTokenSource();
        client.After = (_, _, token) =>
        {
            cancel.Cancel();
            token.ThrowIfCancellationRequested();
            return Task.CompletedTask;
        };

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            async () => await client.CreateLock(Path, Options).AcquireAsync(cancellationToken: cancel.Token));

        await RecipeFixture.UntilChildrenAsync(client, Path, 0);
        await RecipeFixture.UntilAsync(() => client.Holds == 0, "nothing needs the session any more");
    }
}
