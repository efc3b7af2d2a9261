using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Another client changes a holder's znodes while its request is in flight, so that only the server can notice.</summary>
public sealed class OvertakenHolderTests : IAsyncLifetime
{
    private RequestLog _clients = null!;

    private CoordinationClient Client => _clients.Client;

    private CoordinationClient Other => _clients.Other;

    public async ValueTask InitializeAsync() => _clients = await RequestLog.StartAsync();

    public ValueTask DisposeAsync() => _clients.DisposeAsync();

    [Fact]
    public async Task A_broken_lock_is_not_confirmed()
    {
        await using IDistributedLockHandle handle = await Client.CreateLock("/lock").AcquireAsync();
        ZnodePath holder = handle.HolderPath!.Value;
        Task breaking = _clients.Proxy.BeforeRequestAsync(OpCode.Multi, "/lock", () => Other.DeleteAsync(holder).AsTask());

        Assert.False(await handle.ConfirmAsync());

        await breaking;
    }

    [Fact]
    public async Task A_composite_lock_is_not_confirmed_if_one_of_its_locks_is_broken()
    {
        await using IDistributedCompositeLockHandle handle = await Client.CreateCompositeLock(["/a", "/b"]).AcquireAsync();
        await Other.DeleteAsync("/b/" + Assert.Single(await RecipeFixture.ChildrenAsync(Other, "/b")));

        Assert.False(await handle.ConfirmAsync());
    }

    [Fact]
    public async Task A_queue_item_whose_lock_is_broken_cannot_be_completed()
    {
        IDistributedQueue queue = Client.CreateQueue("/queue");
        await queue.PutAsync("job"u8.ToArray());
        await using IAsyncEnumerator<IQueueItem> items = queue.TakeAsync().GetAsyncEnumerator();
        Assert.True(await items.MoveNextAsync());
        string itemLock = "/queue-locks/" + Assert.Single(await RecipeFixture.ChildrenAsync(Other, "/queue-locks"));
        Task breaking = _clients.Proxy.BeforeRequestAsync(OpCode.Multi, "/queue", () => Other.DeleteAsync(itemLock).AsTask());

        Assert.False(await items.Current.CompleteAsync());

        await breaking;
        Assert.Single(await RecipeFixture.ChildrenAsync(Client, "/queue"));
    }

    [Fact]
    public async Task A_holder_that_restores_its_identity_after_a_release_request_keeps_newer_data()
    {
        await using IDistributedLockHandle handle = await Client.CreateLock("/lock").AcquireAsync();
        ZnodePath holder = handle.HolderPath!.Value;
        Task writing = _clients.Proxy.BeforeRequestAsync(OpCode.SetData, holder.Value, () => Other.SetAsync(holder, "newer").AsTask());

        Assert.True(await Other.CreateLock("/lock").RequestReleaseAsync());
        await RecipeFixture.UntilCancelledAsync(handle.ReleaseRequestedToken);
        await writing;

        Assert.Equal("newer", (await Client.TryGetAsync(holder))!.ReadText());
    }

    [Fact]
    public async Task Cleanup_keeps_a_lock_parent_that_gets_data_just_before_the_delete()
    {
        // The client cleans up only after standard requests.
        await _clients.DisposeAsync();
        _clients = await RequestLog.StartAsync(isStandard: true);
        await using IDistributedLockHandle handle = await Client.CreateLock("/locks/a").AcquireAsync();
        Task writing = _clients.Proxy.BeforeRequestAsync(OpCode.Multi, "/locks/a", () => Other.SetAsync("/locks/a", "kept").AsTask());
        await handle.DisposeAsync();
        long now = Environment.TickCount64;

        await RecipeFixture.UntilAsync(SweepAsync, "the cleanup tries to delete the parent");
        await writing;

        Assert.Equal("kept", (await Client.TryGetAsync("/locks/a"))?.ReadText());

        async Task<bool> SweepAsync() => await Client.CallAsync(
            async (parts, time, _) =>
            {
                await parts.Sweeper.SweepAsync(time);
                return writing.IsCompleted;
            },
            now += 60_000,
            CancellationToken.None);
    }
}
