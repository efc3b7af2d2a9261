using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Coordination locks exclude processes that still use DistributedLock.ZooKeeper, as in a rolling migration.</summary>
public abstract class MedallionContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Path = "/old";

    private static readonly LockOptions Options = new() { Naming = ContenderNaming.Medallion, Identity = "here" };

    [Fact]
    public async Task The_exclusive_lock_interoperates_with_the_Medallion_DistributedLock_library()
    {
        var old = new DistributedLockProcess(_two, Path);
        IDistributedLock local = _one.CreateLock(Path, Options);
        Assert.True(await old.EnterAsync());
        Assert.Null(await local.TryAcquireAsync());
        Task<IDistributedLockHandle> waiting = local.AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_two, Path, 2);
        Assert.False(waiting.IsCompleted);

        await old.LeaveAsync();
        IDistributedLockHandle held = await waiting.WaitAsync(Hang.Limit);
        Assert.True(await held.ConfirmAsync());
        Assert.False(await old.EnterAsync());

        await held.DisposeAsync();
        Assert.True(await old.HoldsAsync());
        await old.LeaveAsync();
        Assert.Empty(await RecipeFixture.ChildrenAsync(_two, Path));
    }

    [Fact]
    public async Task The_reader_writer_lock_interoperates_with_the_Medallion_DistributedLock_library()
    {
        var reader = new DistributedLockProcess(_two, Path, "read-", "write-");
        var writer = new DistributedLockProcess(_two, Path, "write-", "read-", "write-");
        IDistributedReaderWriterLock local = _one.CreateReaderWriterLock(Path, Options);

        Assert.True(await reader.EnterAsync());
        IDistributedLockHandle reading = await local.AcquireReadLockAsync(Hang.Limit);
        Assert.Null(await local.TryAcquireWriteLockAsync());
        await reader.LeaveAsync();
        Assert.False(await writer.EnterAsync());
        Assert.Null(await local.TryAcquireReadLockAsync());
        await reading.DisposeAsync();
        Assert.True(await writer.HoldsAsync());
        await writer.LeaveAsync();

        await using IDistributedWriteLockHandle writing = await local.AcquireWriteLockAsync(Hang.Limit);
        Assert.False(await reader.EnterAsync());
        await Assert.ThrowsAsync<NotSupportedException>(async () => await writing.DowngradeToReadLockAsync());
        Assert.True(await writing.ConfirmAsync());
    }

    [Fact]
    public async Task Locks_with_Medallion_and_Curator_naming_exclude_each_other()
    {
        IDistributedLock next = _two.CreateLock(Path);
        IDistributedLock local = _one.CreateLock(Path, Options);
        await using (await local.AcquireAsync())
            Assert.Null(await next.TryAcquireAsync());
        await using (await next.AcquireAsync())
            Assert.Null(await local.TryAcquireAsync());
    }

    [Fact]
    public async Task A_client_can_reacquire_a_lock_immediately_after_releasing_it()
    {
        IDistributedLock local = _one.CreateLock(Path, Options);
        for (int i = 0; i < 5; i++)
        {
            using IDistributedLockHandle? held = await local.TryAcquireAsync();
            Assert.NotNull(held);
        }
    }

    [Fact]
    public async Task The_lock_znode_is_named_as_in_Medallion_and_identifies_its_holder()
    {
        IDistributedLock local = _one.CreateLock(Path, Options);
        await using IDistributedLockHandle held = await local.AcquireAsync();

        LockContender holder = (await _two.CreateLock(Path, Options).InspectAsync()).Holder!;

        Assert.Matches("^lock-[0-9]{10}$", holder.Path.Name);
        Assert.Equal(("here", _one.Session.Id, held.FencingToken), (holder.Identity, holder.SessionId, holder.FencingToken));
        CancellationToken asked = held.ReleaseRequestedToken;
        Assert.True(await _two.CreateLock(Path, Options).RequestReleaseAsync());
        await RecipeFixture.UntilCancelledAsync(asked);
    }

    [Fact]
    public async Task Disposing_a_lost_handle_does_not_delete_a_new_znode_with_the_same_name()
    {
        IDistributedLockHandle held = await _one.CreateLock(Path, Options).AcquireAsync();
        await using IDistributedCompositeLockHandle several = await _one.CreateCompositeLock(["/other"], Options).AcquireAsync();
        string name = $"{Path}/{(await RecipeFixture.ChildrenAsync(_two, Path))[0]}";

        TransactionOutcome outcome = await _two.BeginTransaction().Delete(name).Delete(Path)
            .Create(Path).Create($"{Path}/lock-", default, new() { Kind = CreateKind.EphemeralSequential }).TryCommitAsync();

        Assert.True(outcome.Committed);
        Assert.False(await held.ConfirmAsync());
        Assert.True(await several.ConfirmAsync());
        await RecipeFixture.UntilCancelledAsync(held.HandleLostToken);
        await held.DisposeAsync();
        Assert.Equal(_two.Session.Id, (await _two.ExistsAsync(name))!.Value.EphemeralOwner);
    }

    [Fact]
    public async Task A_holder_detects_a_replaced_znode_without_calling_ConfirmAsync()
    {
        await using IDistributedLockHandle held = await _one.CreateLock(Path, Options).AcquireAsync();
        string name = $"{Path}/{(await RecipeFixture.ChildrenAsync(_two, Path))[0]}";

        await _two.BeginTransaction().Delete(name).Delete(Path)
            .Create(Path).Create($"{Path}/lock-", default, new() { Kind = CreateKind.EphemeralSequential }).TryCommitAsync();

        await RecipeFixture.UntilCancelledAsync(held.HandleLostToken);
        Assert.Null(held.HolderPath);
        Assert.Throws<ArgumentException>(() => _one.BeginTransaction().GuardedBy(held));
    }
}

public sealed class MedallionOnEmbeddedServerTests() : MedallionContract(new EmbeddedFixture());

public sealed class MedallionWithStandardRequestsTests() : MedallionContract(new EmbeddedFixture(isStandard: true));
