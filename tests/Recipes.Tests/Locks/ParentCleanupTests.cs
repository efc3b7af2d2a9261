using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>With standard requests, the client deletes the empty lock parents that it created. The tests trigger this cleanup early.</summary>
public sealed class ParentCleanupTests
{
    private const long Minute = 60_000;

    private long _now = Environment.TickCount64;

    [Theory]
    [InlineData("")]
    [InlineData("/shop/eu")]
    public async Task Cleanup_deletes_every_created_parent_except_the_base_path_and_the_chroot(string chroot)
    {
        await using RequestLog log = await RequestLog.StartAsync(chroot, isStandard: true);
        var locks = new DistributedLockProvider(RecipeContext.Of(log.Client), new() { BasePath = "/app/locks" });
        await (await locks.CreateLock("tenants/1/orders/7").AcquireAsync()).DisposeAsync();
        await (await locks.CreateLock("tenants/1").AcquireAsync()).DisposeAsync();
        await (await locks.CreateReaderWriterLock("files/a").AcquireReadLockAsync()).DisposeAsync();
        await (await locks.CreateSemaphore("seats/a", 2).AcquireAsync()).DisposeAsync();
        await (await locks.CreateCompositeLock("a/1", "b/1").AcquireAsync()).DisposeAsync();
        await (await locks.CreateLockAt("/app/locks").AcquireAsync()).DisposeAsync();

        await SweepUntilAsync(log.Client, "/app/locks", 0);

        Assert.NotNull(await log.Other.ExistsAsync(chroot + "/app/locks"));
    }

    [Fact]
    public async Task Cleanup_keeps_the_top_level_parent_of_a_lock_outside_the_base_path()
    {
        await using RequestLog log = await RequestLog.StartAsync(isStandard: true);
        await (await log.Client.CreateLock("/orders/7/lock").AcquireAsync()).DisposeAsync();

        await SweepUntilAsync(log.Client, "/orders", 0);

        Assert.NotNull(await log.Other.ExistsAsync("/orders"));
    }

    [Fact]
    public async Task Cleanup_keeps_parents_that_are_in_use_modified_or_created_by_another_client()
    {
        await using RequestLog log = await RequestLog.StartAsync(isStandard: true);
        await log.Other.CreateAsync("/locks/persistent", default, new() { PersistentParents = true });
        await log.Other.CreateAsync("/locks/foreign", default, new() { Kind = CreateKind.Container });
        await using IDistributedLockHandle held = await log.Client.CreateLock("/locks/held").AcquireAsync();
        string[] names = ["acl", "data", "foreign", "persistent", "replaced", "unused"];
        IDistributedLockHandle[] handles = await Task.WhenAll(names.Select(name => log.Client.CreateLock($"/locks/{name}").AcquireAsync().AsTask()));
        await log.Other.SetAsync("/locks/data", "kept"u8.ToArray());
        await log.Other.SetAclAsync("/locks/acl", Acl.Open);
        await log.Other.BeginTransaction().Delete(handles[4].HolderPath!.Value).Delete("/locks/replaced").Create("/locks/replaced").TryCommitAsync();
        foreach (IDistributedLockHandle handle in handles)
            await handle.DisposeAsync();

        await SweepUntilAsync(log.Client, "/locks", 7);

        Assert.Equal(["acl", "data", "foreign", "held", "persistent", "replaced"], await RecipeFixture.ChildrenAsync(log.Other, "/locks"));
    }

    [Fact]
    public async Task A_parent_in_use_during_cleanup_is_deleted_later_and_fencing_tokens_keep_increasing()
    {
        await using RequestLog log = await RequestLog.StartAsync(isStandard: true);
        IDistributedLock mutex = log.Client.CreateLock("/locks/a");
        IDistributedLockHandle first = await mutex.AcquireAsync();
        long token = first.FencingToken;
        await SweepUntilAsync(log.Client, "/locks", 2);
        await first.DisposeAsync();

        await SweepUntilAsync(log.Client, "/locks", 0);

        await using IDistributedLockHandle second = await mutex.AcquireAsync();
        Assert.EndsWith("0000000000", second.HolderPath!.Value.Name, StringComparison.Ordinal);
        Assert.True(second.FencingToken > token);
    }

    [Fact]
    public async Task Acquiring_a_lock_recreates_parent_znodes_that_were_just_deleted()
    {
        await using RequestLog log = await RequestLog.StartAsync(isStandard: true);
        await log.Other.CreateAsync("/locks/a/b", default, new() { PersistentParents = true });
        await (await log.Client.CreateLock("/locks/a/b").AcquireAsync()).DisposeAsync();
        Assert.True((await log.Other.BeginTransaction().Delete("/locks/a/b").Delete("/locks/a").TryCommitAsync()).Committed);

        await (await log.Client.CreateLock("/locks/a/b").AcquireAsync()).DisposeAsync();

        await SweepUntilAsync(log.Client, "/locks", 0);
    }

    [Theory]
    [InlineData(true, "/locks")]
    [InlineData(false, "/locks")]
    [InlineData(false, "/orders")]
    public async Task Disposing_the_client_deletes_the_empty_lock_parents_that_it_created(bool isStandard, string root)
    {
        await using RequestLog log = await RequestLog.StartAsync(isStandard: isStandard);

        // Retry, because a closing client waits only briefly for the server and can skip the cleanup on a busy machine.
        await RecipeFixture.UntilAsync(
            async () =>
            {
                string path = $"{root}/{Guid.NewGuid():N}";
                await using (var client = FrozenTime.CreateClient(log.Server.ConnectionString))
                {
                    await client.ConnectAsync();
                    foreach (string name in (string[])["/a", "/a", "/b"])
                        await (await client.CreateLock(path + name).AcquireAsync()).DisposeAsync();
                }

                return await log.Other.ExistsAsync(path) is null;
            },
            "a disposed client has deleted its parents");
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(100, true)]
    public async Task Cleanup_holds_up_writes_with_a_sync_only_if_no_write_was_just_confirmed(long quietFor, bool syncs)
    {
        await using RequestLog log = await RequestLog.StartAsync(isStandard: true);
        Znode parent = await log.Other.CreateAsync("/a", default, new() { Kind = CreateKind.Container });

        // The times are in the future, so that no background sweep finds the parent due.
        await log.Client.CallAsync(
            async (parts, now, _) =>
            {
                parts.Operations.Parents.ParentAnswered(parent.Path, ErrorCode.Ok, parent.Stat.Czxid, ZnodePath.Root, now - Minute);
                parts.Operations.Parents.ChildAnswered("/busy", ErrorCode.Ok, now - quietFor);
                await parts.Sweeper.SweepAsync(now);
                return true;
            },
            long.MaxValue / 2,
            CancellationToken.None);

        Assert.Null(await log.Other.ExistsAsync(parent.Path));
        Assert.Equal(syncs, log.Requests.Contains(OpCode.Sync));
    }

    [Fact]
    public void Cleanup_waits_longer_before_deleting_a_parent_that_another_client_has_used()
    {
        const long Wait = TemporaryParents.SharedIdleTime;
        var parents = new TemporaryParents();
        parents.ParentAnswered("/locks/a", ErrorCode.Ok, czxid: 5, "/locks", now: 0);
        parents.ChildAnswered("/locks/a", ErrorCode.Ok, now: 0);
        Assert.Empty(parents.TakeDue(TemporaryParents.IdleTime - 1, isClosing: false));
        OwnedParent owned = Assert.Single(parents.TakeDue(TemporaryParents.IdleTime, isClosing: false));

        Assert.True(parents.ShouldDelete(owned, new ZnodeStat { Czxid = 5, Cversion = 2 }, 1000));
        Assert.False(parents.ShouldDelete(owned, new ZnodeStat { Czxid = 5, Cversion = 4 }, 1000));
        Assert.False(parents.ShouldDelete(owned, new ZnodeStat { Czxid = 5, Cversion = 6 }, 1000 + Wait));
        Assert.True(parents.ShouldDelete(owned, new ZnodeStat { Czxid = 5, Cversion = 6 }, 1000 + (2 * Wait)));

        parents.Forget(owned);
        Assert.Empty(parents.TakeDue(Minute, isClosing: false));
        Assert.True(parents.TryEndSweeps());
    }

    private Task SweepUntilAsync(CoordinationClient client, string path, int descendants) => RecipeFixture.UntilAsync(
        async () =>
        {
            await client.CallAsync(
                static async (parts, now, _) =>
                {
                    await parts.Sweeper.SweepAsync(now);
                    return true;
                },
                _now += Minute,
                CancellationToken.None);
            return await client.CountDescendantsAsync(path) == descendants;
        },
        $"{path} has {descendants} descendants");
}
