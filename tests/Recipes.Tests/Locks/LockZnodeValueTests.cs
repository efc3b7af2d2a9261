using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>The servers delete the znode that a lock has created, so outside the base path its creator refuses to store a value there.</summary>
public sealed class LockZnodeValueTests : LockCallers
{
    private const string Path = "/accounts/7";

    private static readonly byte[] Value = "gold"u8.ToArray();

    private CoordinationClient Client => Log.Client;

    [Theory]
    [InlineData("set")]
    [InlineData("try set")]
    [InlineData("transaction")]
    public async Task A_value_in_the_znode_that_a_lock_created_is_refused(string write)
    {
        await using IDistributedLockHandle held = await One.CreateLockAt(Path).AcquireAsync();

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => write switch
        {
            "set" => Client.SetAsync(Path, Value).AsTask(),
            "try set" => Client.TrySetAsync(Path, Value, 0).AsTask(),
            _ => (Task)Client.BeginTransaction().GuardedBy(held).Set(Path, Value).TryCommitAsync().AsTask(),
        });

        Assert.Contains($"Create {Path} before", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(0, (await Log.Other.ExistsAsync(Path))!.Value.Version);
        Assert.True(await held.ConfirmAsync());
    }

    [Theory]
    [InlineData("reader")]
    [InlineData("semaphore")]
    [InlineData("nested")]
    public async Task A_value_is_also_refused_for_other_kinds_of_lock_and_in_a_created_ancestor(string kind)
    {
        await using IAsyncDisposable held = kind switch
        {
            "reader" => await One.CreateReaderWriterLockAt(Path).AcquireReadLockAsync(),
            "semaphore" => await One.CreateSemaphoreAt(Path, 2).AcquireAsync(Short),
            _ => (IAsyncDisposable)await One.CreateLockAt(Path + "/lock").AcquireAsync(),
        };

        await Assert.ThrowsAsync<InvalidOperationException>(() => Client.SetAsync(Path, Value).AsTask());
    }

    [Fact]
    public async Task A_znode_that_existed_before_the_lock_takes_a_value_without_a_further_request()
    {
        await Client.CreateAsync(Path, default, new() { PersistentParents = true });
        await using IDistributedLockHandle held = await One.CreateLockAt(Path).AcquireAsync();
        Log.Requests.Clear();

        await Client.SetAsync(Path, Value);

        Assert.DoesNotContain(Log.Requests, static type => type is OpCode.Sync or OpCode.GetChildren2);
        await AssertStoredAsync(Path);
    }

    [Fact]
    public async Task A_znode_that_has_replaced_the_locks_own_takes_a_value()
    {
        await using IDistributedLockHandle held = await One.CreateLockAt(Path).AcquireAsync();
        await Log.Other.BeginTransaction().Delete(held.HolderPath!.Value).Delete(Path).Create(Path).TryCommitAsync();

        await Client.SetAsync(Path, Value);

        await AssertStoredAsync(Path);
    }

    [Fact]
    public async Task A_transaction_can_replace_the_locks_znode_and_store_a_value_in_it()
    {
        await using IDistributedLockHandle held = await One.CreateLockAt(Path).AcquireAsync();

        await Client.BeginTransaction().Delete(held.HolderPath!.Value).Delete(Path).Create(Path).Set(Path, Value).TryCommitAsync();

        await AssertStoredAsync(Path);
    }

    [Fact]
    public async Task A_value_is_refused_beside_a_persistent_child_because_that_can_be_deleted()
    {
        await using IDistributedLockHandle held = await One.CreateLockAt(Path).AcquireAsync();
        await Client.CreateAsync(Path + "/profile");

        await Assert.ThrowsAsync<InvalidOperationException>(() => Client.SetAsync(Path, Value).AsTask());
    }

    [Fact]
    public async Task Empty_data_and_values_under_the_base_path_are_not_refused()
    {
        await using IDistributedCompositeLockHandle held = await One.CreateCompositeLockAt(Path, "/locks/a").AcquireAsync();

        Assert.Equal(1, (await Client.SetAsync(Path, default)).Version);
        await Client.SetAsync("/locks/a", Value);

        await AssertStoredAsync("/locks/a");
    }

    private async Task AssertStoredAsync(ZnodePath path) => Assert.Equal(Value, (await Log.Other.TryGetAsync(path))!.Data.ToArray());
}
