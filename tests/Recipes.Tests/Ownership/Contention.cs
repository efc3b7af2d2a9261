using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>
/// An acquired lock, lease or leadership term, with a function that checks ownership and a token that is canceled if ownership is lost.
/// </summary>
internal sealed record Acquired(IAsyncDisposable Handle, Func<ValueTask<bool>> ConfirmAsync, CancellationToken Lost);

/// <summary>Describes how to acquire a recipe under contention, so that all recipes can be tested with the same faults.</summary>
/// <param name="Queues">The parent znodes of the contenders. They must have no children when the test ends.</param>
/// <param name="AcquireAsync">The acquisition under test.</param>
/// <param name="CompeteAsync">Another client's acquisition that blocks the one under test, or null.</param>
internal sealed record Contention(
    IReadOnlyList<string> Queues,
    Func<ICoordinationClient, CancellationToken, Task<Acquired>> AcquireAsync,
    Func<ICoordinationClient, Task<IAsyncDisposable>>? CompeteAsync)
{
    private static readonly LockOptions Unprefixed = new() { Naming = ContenderNaming.Medallion };

    /// <summary>Every recipe that provides mutual exclusion, by name.</summary>
    public static readonly IReadOnlyDictionary<string, Contention> All = new Dictionary<string, Contention>(StringComparer.Ordinal)
    {
        ["lock"] = new(
            ["/c/lock"],
            static async (client, token) => Of(await client.CreateLock("/c/lock").AcquireAsync(cancellationToken: token)),
            static async client => await client.CreateLock("/c/lock").AcquireAsync()),
        ["read"] = new(
            ["/c/read"],
            static async (client, token) => Of(await client.CreateReaderWriterLock("/c/read").AcquireReadLockAsync(cancellationToken: token)),
            static async client => await client.CreateReaderWriterLock("/c/read").AcquireWriteLockAsync()),
        ["write"] = new(
            ["/c/write"],
            static async (client, token) => Of(await client.CreateReaderWriterLock("/c/write").AcquireWriteLockAsync(cancellationToken: token)),
            static async client => await client.CreateReaderWriterLock("/c/write").AcquireReadLockAsync()),
        ["downgrade"] = new(["/c/downgrade"], DowngradeAsync, CompeteAsync: null),
        ["semaphore"] = new(
            ["/c/semaphore/locks", "/c/semaphore/leases"],
            static async (client, token) => Of(await client.CreateSemaphore("/c/semaphore", 2).AcquireAsync(cancellationToken: token)),
            static async client =>
            {
                await client.CreateSemaphore("/c/semaphore", 2).AcquireAsync();
                return await client.CreateSemaphore("/c/semaphore", 2).AcquireAsync();
            }),
        ["leases"] = new(
            ["/c/leases/locks", "/c/leases/leases"],
            static async (client, token) =>
            {
                IDistributedSemaphoreLeases leases = await client.CreateSemaphore("/c/leases", 3).AcquireAsync(2, cancellationToken: token);
                return new(leases, () => leases.ConfirmAsync(), leases.HandleLostToken);
            },
            static async client => await client.CreateSemaphore("/c/leases", 3).AcquireAsync(2)),
        ["bare lock"] = new(
            ["/c/bare"],
            static async (client, token) => Of(await client.CreateLock("/c/bare", Unprefixed).AcquireAsync(cancellationToken: token)),
            static async client => await client.CreateLock("/c/bare", Unprefixed).AcquireAsync()),
        ["composite"] = new(
            ["/c/first", "/c/second"],
            static async (client, token) =>
            {
                IDistributedCompositeLockHandle handle = await client.CreateCompositeLock(["/c/second", "/c/first"]).AcquireAsync(cancellationToken: token);
                return new(handle, () => handle.ConfirmAsync(), handle.HandleLostToken);
            },
            static async client => await client.CreateLock("/c/second").AcquireAsync()),
        ["latch"] = Election("/c/latch", ElectionLayout.Latch),
        ["selector"] = Election("/c/selector", ElectionLayout.Selector),
    };

    public static TheoryData<string> Names => [.. All.Keys];

    private static Contention Election(string path, ElectionLayout layout)
    {
        return new([path], async (client, token) => Of(await LeadAsync(client, token)), async client => await LeadAsync(client, CancellationToken.None));

        async Task<LeaderTerm> LeadAsync(ICoordinationClient client, CancellationToken token) =>
            await client.CreateLeaderLatch(path, new LeaderLatchOptions { Layout = layout }).WaitForLeadershipAsync(token);
    }

    private static async Task<Acquired> DowngradeAsync(ICoordinationClient client, CancellationToken token)
    {
        await using IDistributedWriteLockHandle write = await client.CreateReaderWriterLock("/c/downgrade").AcquireWriteLockAsync(cancellationToken: token);
        return Of(await write.DowngradeToReadLockAsync(token));
    }

    private static Acquired Of(IDistributedSemaphoreHandle handle) => new(handle, () => handle.ConfirmAsync(), handle.HandleLostToken);

    private static Acquired Of<THold>(THold hold)
        where THold : IFenced, IAsyncDisposable => new(hold, () => hold.ConfirmAsync(), hold.HandleLostToken);
}
