using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>
/// A Coordination server includes the lock's children in the watch event that wakes the next waiter, so that the waiter does not have to
/// list them.
/// </summary>
public sealed class LockHandoverTests
{
    private const string Path = "/locks/queue";

    [Fact]
    public async Task A_waiter_takes_over_a_released_lock_without_a_round_trip_even_after_a_reconnect_or_in_a_chroot()
    {
        await using RequestLog log = await RequestLog.StartAsync("/app");
        for (int round = 0; round < 2; round++)
        {
            IDistributedLockHandle held = await log.Other.CreateLock("/app" + Path).AcquireAsync();
            Task<IDistributedLockHandle> waiting = await WaitAsync(log);
            log.Proxy.BlackHole(FrameDirection.ToServer);

            await held.DisposeAsync();

            IDistributedLockHandle next = await waiting.WaitAsync(Hang.Limit);
            Assert.Equal(1 + round, log.Proxy.AcceptedConnections);
            log.Proxy.Heal();
            await next.DisposeAsync();
            log.Proxy.CutAll();
            await log.Client.ExistsAsync(Path);
        }
    }

    [Fact]
    public async Task Next_holder_does_not_reconnect_to_a_server_that_lacks_the_previous_holders_writes()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        IDistributedLockHandle held = await log.Other.CreateLock(Path).AcquireAsync();
        Task<IDistributedLockHandle> waiting = await WaitAsync(log);
        log.Proxy.BlackHole(FrameDirection.ToServer);
        long written = (await log.Other.CreateAsync("/balance")).Stat.Czxid;
        await held.DisposeAsync();
        await using IDistributedLockHandle next = await waiting.WaitAsync(Hang.Limit);
        var offered = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        log.Proxy.Filter = frame =>
        {
            if (frame is { Direction: FrameDirection.ToServer, Number: 1 })
                offered.TrySetResult(RawClient.ReadRecord<ConnectRequest>(frame.Body.Span).LastZxidSeen);
            return FrameVerdict.Forward;
        };

        log.Proxy.CutAll();
        log.Proxy.Heal();

        Assert.InRange(await offered.Task.WaitAsync(Hang.Limit), written, long.MaxValue);
    }

    [Fact]
    public async Task Waiter_keeps_waiting_when_its_predecessor_cancels()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        IDistributedLockHandle held = await log.Other.CreateLock(Path).AcquireAsync();
        using var giveUp = new CancellationTokenSource();
        Task impatient = log.Other.CreateLock(Path).AcquireAsync(cancellationToken: giveUp.Token).AsTask();
        await RecipeFixture.UntilChildrenAsync(log.Other, Path, 2);
        Task<IDistributedLockHandle> waiting = await WaitAsync(log);
        log.Watches.Clear();

        await giveUp.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => impatient);
        await UntilWatchingAsync(log);
        Assert.False(waiting.IsCompleted);
        await held.DisposeAsync();
        await (await waiting.WaitAsync(Hang.Limit)).DisposeAsync();
    }

    [Fact]
    public async Task Waiter_whose_znode_was_deleted_queues_again()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        IDistributedLockHandle held = await log.Other.CreateLock(Path).AcquireAsync();
        Task<IDistributedLockHandle> waiting = await WaitAsync(log);
        string own = (await log.Other.GetChildrenAsync(Path)).Names.Single(name => name != held.HolderPath!.Value.Name);
        await log.Other.DeleteAsync($"{Path}/{own}");

        // The server includes the list of children in the watch event only if the session owns one of them.
        await log.Client.CreateAsync($"{Path}/note", default, new() { Kind = Client.CreateKind.Ephemeral });
        await held.DisposeAsync();

        await using IDistributedLockHandle next = await waiting.WaitAsync(Hang.Limit);
        Assert.NotEqual(own, next.HolderPath!.Value.Name);
        Assert.True(await next.ConfirmAsync());
    }

    /// <summary>Starts an acquisition, and returns its task once the waiter has set its watch.</summary>
    private static async Task<Task<IDistributedLockHandle>> WaitAsync(RequestLog log)
    {
        log.Watches.Clear();
        Task<IDistributedLockHandle> waiting = log.Client.CreateLock(Path).AcquireAsync().AsTask();
        await UntilWatchingAsync(log);
        return waiting;
    }

    private static async Task UntilWatchingAsync(RequestLog log)
    {
        await RecipeFixture.UntilAsync(() => !log.Watches.IsEmpty, "the waiter sets its watch");

        // Requests are answered in order, so the watch is set when this returns.
        await log.Client.ExistsAsync(Path);
    }
}
