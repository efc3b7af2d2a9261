using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>
/// With Medallion naming, a contender's znode name has no unique prefix. The lock must still identify its own znode and never leave it
/// behind.
/// </summary>
public sealed class UnprefixedContenderTests
{
    private const string Path = "/locks/bare";

    private static readonly LockOptions Options = new() { Naming = ContenderNaming.Medallion };

    [Fact]
    public async Task Detaching_from_the_session_after_a_failed_TryAcquire_leaves_no_lock_znode()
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
    public async Task A_contender_finds_its_znode_after_a_lost_reply_even_if_a_release_request_overwrote_it(ContenderNaming requesterNaming)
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
            Assert.True(await other.CreateLock(Path, new() { Naming = requesterNaming }).RequestReleaseAsync(token));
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

        // The holder starts to watch its znode after a delay. The frozen clock lets the test inject the fault first.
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
        client.Before = static (step, path, _) => step == "delete" ? throw FakeClient.DiskFullError(path) : Task.CompletedTask;

        await handle.DisposeAsync().AsTask().WaitAsync(Hang.Limit);

        Assert.Single(fixture.Tree.Children(Path));

        // The pending delete must keep a HoldSession hold, which blocks DetachAsync. A process that resumed the detached session would not
        // delete this znode.
        Assert.NotEqual(0, client.Holds);
        client.Before = null;
        await RecipeFixture.UntilChildrenAsync(client, Path, 0);
        await RecipeFixture.UntilAsync(() => client.Holds == 0, "all session holds are released");
    }

    /// <summary>
    /// Waiters retry often during an outage. Searching for each attempt's znode would flood the servers when they recover.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_unsent_or_rejected_create_does_not_trigger_a_search_for_its_znode(bool isRefused)
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        client.Before = (step, path, token) => step == "create"
            ? throw (isRefused ? FakeClient.DiskFullError(path) : new ConnectionUnavailableException("No server responds.", path))
            : Task.Delay(Timeout.Infinite, token);

        await Assert.ThrowsAnyAsync<CoordinationException>(async () => await client.CreateLock(Path, Options).AcquireAsync());

        // A pending search for the znode would keep a HoldSession hold, so zero holds means that no search started.
        Assert.Equal(0, client.Holds);
    }

    [Fact]
    public async Task Cancellation_between_a_create_and_its_reply_leaves_no_znode()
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
        await RecipeFixture.UntilAsync(() => client.Holds == 0, "all session holds are released");
    }
}
