using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Acquires a lock twice with <paramref name="acquire"/>, while another client contends for it continuously. The other client uses
/// <paramref name="competitor"/> if it is set, and otherwise also <paramref name="acquire"/>.
/// </summary>
internal sealed class HoldScenario(
    Func<ICoordinationClient, ZnodePath, CancellationToken, Task<Acquired>> acquire,
    Func<ICoordinationClient, ZnodePath, CancellationToken, Task<Acquired>>? competitor = null) : Scenario
{
    private const int Times = 2;

    public static HoldScenario Lock { get; } = new(static async (client, path, token) =>
    {
        IDistributedLockHandle hold = await client.CreateLock(path).AcquireAsync(cancellationToken: token);
        return new(hold, () => hold.ConfirmAsync(token), hold.HandleLostToken);
    });

    public static HoldScenario WriteLock { get; } = new(WriteAsync);

    /// <summary>Acquires a read lock, while the other client acquires the write lock.</summary>
    public static HoldScenario ReadLock { get; } = new(
        static async (client, path, token) =>
        {
            IDistributedLockHandle hold = await client.CreateReaderWriterLock(path).AcquireReadLockAsync(cancellationToken: token);
            return new(hold, () => hold.ConfirmAsync(token), hold.HandleLostToken);
        },
        WriteAsync);

    /// <summary>Acquires and downgrades a write lock, while the other client acquires the write lock.</summary>
    public static HoldScenario Downgrade { get; } = new(
        static async (client, path, token) =>
        {
            await using IDistributedWriteLockHandle write =
                await client.CreateReaderWriterLock(path).AcquireWriteLockAsync(cancellationToken: token);
            IDistributedLockHandle hold = await write.DowngradeToReadLockAsync(token);
            return new(hold, () => hold.ConfirmAsync(token), hold.HandleLostToken);
        },
        WriteAsync);

    public static HoldScenario Semaphore { get; } = new(static async (client, path, token) =>
    {
        IDistributedSemaphoreHandle hold = await client.CreateSemaphore(path, 1).AcquireAsync(cancellationToken: token);
        return new(hold, () => hold.ConfirmAsync(token), hold.HandleLostToken);
    });

    public static HoldScenario Leases { get; } = new(static async (client, path, token) =>
    {
        IDistributedSemaphoreLeases leases = await client.CreateSemaphore(path, 3).AcquireAsync(2, cancellationToken: token);
        return new(leases, () => leases.ConfirmAsync(token), leases.HandleLostToken);
    });

    public static HoldScenario BareLock { get; } = new(static async (client, path, token) =>
    {
        IDistributedLockHandle hold = await client.CreateLock(path, new() { Naming = ContenderNaming.Medallion }).AcquireAsync(cancellationToken: token);
        return new(hold, () => hold.ConfirmAsync(token), hold.HandleLostToken);
    });

    public static HoldScenario Composite { get; } = new(static async (client, path, token) =>
    {
        IDistributedCompositeLockHandle hold = await client.CreateCompositeLock([path / "b", path / "a"]).AcquireAsync(cancellationToken: token);
        return new(hold, () => hold.ConfirmAsync(token), hold.HandleLostToken);
    });

    public static HoldScenario Latch { get; } = new(static async (client, path, token) =>
    {
        LeaderTerm hold = await client.CreateLeaderLatch(path).WaitForLeadershipAsync(token);
        return new(hold, () => hold.ConfirmAsync(token), hold.HandleLostToken);
    });

    public static HoldScenario Selector { get; } = new(static async (client, path, token) =>
    {
        var options = new LeaderLatchOptions { Layout = ElectionLayout.Selector };
        LeaderTerm hold = await client.CreateLeaderLatch(path, options).WaitForLeadershipAsync(token);
        return new(hold, () => hold.ConfirmAsync(token), hold.HandleLostToken);
    });

    public override async Task RunCompetitorAsync(ScenarioContext context, CancellationToken stop)
    {
        while (true)
        {
            Acquired hold = await (competitor ?? acquire)(context.Others, context.Root / "held", stop);
            await using (hold.Handle)
            {
                using IDisposable work = context.CompetitorWork("held", hold.Lost);
                await Task.Delay(1, stop);
            }
        }
    }

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        int held = 0;
        while (held < Times)
        {
            try
            {
                Acquired hold = await acquire(context.Client, context.Root / "held", cancellationToken);
                await using IAsyncDisposable handle = hold.Handle;
                using IDisposable work = context.Work("held", hold.Lost);
                if (await hold.ConfirmAsync())
                    held++;
            }
            catch (Exception e) when (e is SessionLostException or OutcomeUnknownException)
            {
                // The recipe reported the fault, so this client does not hold the lock.
            }
        }
    }

    public override Task CheckAsync(ScenarioContext context) => Task.CompletedTask;

    private static async Task<Acquired> WriteAsync(ICoordinationClient client, ZnodePath path, CancellationToken token)
    {
        IDistributedLockHandle hold = await client.CreateReaderWriterLock(path).AcquireWriteLockAsync(cancellationToken: token);
        return new(hold, () => hold.ConfirmAsync(token), hold.HandleLostToken);
    }
}
