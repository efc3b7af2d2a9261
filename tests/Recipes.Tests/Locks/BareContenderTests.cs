using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A contender whose name is a number alone: nobody is taken for it, and nothing of it stays behind.</summary>
public sealed class BareContenderTests
{
    private const string Path = "/locks/bare";

    private static readonly LockOptions Options = new() { Naming = ContenderNaming.Medallion };

    [Fact]
    public async Task None_stays_behind_in_a_session_that_is_handed_over()
    {
        await using EmbeddedServer server = await Frozen.StartServerAsync();
        await using var holder = Frozen.CreateClient(server.ConnectionString);
        await using var leaving = Frozen.CreateClient(server.ConnectionString);
        await using IDistributedLockHandle held = await holder.CreateLock(Path, Options).AcquireAsync(Hang.Limit);

        Assert.Null(await leaving.CreateLock(Path, Options).TryAcquireAsync());
        Assert.NotNull(await leaving.DetachAsync());

        Assert.Single(await RecipeWorld.ChildrenAsync(holder, Path));
    }

    [Theory]
    [InlineData(ContenderNaming.Medallion)]
    [InlineData(ContenderNaming.Curator)]
    public async Task It_is_found_among_others_of_its_session_though_somebody_has_asked_it_to_release(ContenderNaming ofWhoAsks)
    {
        await using var world = new FakeWorld();
        FakeClient client = world.NewClient();
        FakeClient other = world.NewClient();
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

        Assert.Single(world.Tree.Children(Path));
        await RecipeWorld.UntilCancelledAsync(handle.ReleaseRequestedToken);
    }

    [Fact]
    public async Task A_refused_read_does_not_end_the_watch_over_a_hold()
    {
        await using var world = new FakeWorld();
        FakeClient client = world.NewClient();
        await using IDistributedLockHandle held = await client.CreateLock(Path, Options).AcquireAsync();
        var refused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        client.Before = (step, path, _) => step == "exists" && refused.TrySetResult()
            ? throw new CoordinationException(ErrorCode.ThrottledOp, "Too many requests.", path)
            : Task.CompletedTask;
        await refused.Task.WaitAsync(Hang.Limit);

        await world.NewClient().DeleteAsync($"{Path}/{world.Tree.Children(Path).Single()}");

        await RecipeWorld.UntilCancelledAsync(held.HandleLostToken);
    }

    [Fact]
    public async Task A_release_that_the_servers_refuse_for_now_keeps_nobody_waiting_and_goes_on()
    {
        await using var world = new FakeWorld();
        FakeClient client = world.NewClient();
        IDistributedLockHandle handle = await client.CreateLock(Path, Options).AcquireAsync();
        client.Before = static (step, path, _) => step == "delete" ? throw FakeClient.NoRoom(path) : Task.CompletedTask;

        await handle.DisposeAsync().AsTask().WaitAsync(Hang.Limit);

        Assert.Single(world.Tree.Children(Path));

        // Who takes the session over could not delete it: the session is not handed over before.
        Assert.NotEqual(0, client.Holds);
        client.Before = null;
        await RecipeWorld.UntilChildrenAsync(client, Path, 0);
        await RecipeWorld.UntilAsync(() => Task.FromResult(client.Holds == 0), "nothing needs the session any more");
    }

    /// <summary>Whoever waits through an outage tries again and again, and every search would meet the servers when they are back.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task One_whose_create_was_never_sent_or_was_refused_is_not_searched_for(bool isRefused)
    {
        await using var world = new FakeWorld();
        FakeClient client = world.NewClient();
        client.Before = (step, path, token) => step == "create"
            ? throw (isRefused ? FakeClient.NoRoom(path) : new ConnectionUnavailableException("No server answers.", path))
            : Task.Delay(Timeout.Infinite, token);

        await Assert.ThrowsAnyAsync<CoordinationException>(async () => await client.CreateLock(Path, Options).AcquireAsync());

        // A search would hold the session until it is answered.
        Assert.Equal(0, client.Holds);
    }

    [Fact]
    public async Task Cancellation_between_a_create_and_its_reply_leaves_nothing()
    {
        await using var world = new FakeWorld();
        FakeClient client = world.NewClient();
        using var cancel = new CancellationTokenSource();
        client.After = (_, _, token) =>
        {
            cancel.Cancel();
            token.ThrowIfCancellationRequested();
            return Task.CompletedTask;
        };

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            async () => await client.CreateLock(Path, Options).AcquireAsync(cancellationToken: cancel.Token));

        await RecipeWorld.UntilChildrenAsync(client, Path, 0);
        Assert.Equal(0, client.Holds);
    }
}
