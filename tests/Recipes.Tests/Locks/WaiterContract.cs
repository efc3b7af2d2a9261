using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A waiting client writes no transactions, and receives the lock only after a quorum has confirmed its session.</summary>
public abstract class WaiterContract : IAsyncLifetime
{
    private const string Path = "/lock";

    private readonly ObservedTimeProvider _clock = new();
    private readonly TaskCompletionSource _confirming = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private FaultProxy _proxy = null!;
    private CoordinationClient _holder = null!;
    private CoordinationClient _waiter = null!;
    private volatile bool _stallsConfirmation;
    private int _confirmations;

    private TimeSpan Heartbeat => _waiter.Session.Timeout / 5;

    private TimeSpan SafeAfterConfirmation => _waiter.Session.Timeout * 0.75;

    public async ValueTask InitializeAsync()
    {
        string server = await StartServerAsync();
        string chroot = "/" + Guid.NewGuid().ToString("N");
        _proxy = FaultProxy.Start(server);
        _proxy.Filter = Record;
        _holder = FrozenTime.CreateClient(server + chroot);
        _waiter = FrozenTime.CreateClient(_proxy.ConnectionString + chroot, clock: _clock);
        await _holder.CreateAsync(Path);
        await _waiter.ConnectAsync();
    }

    public virtual async ValueTask DisposeAsync()
    {
        _proxy.Heal();
        await _waiter.DisposeAsync();
        await _holder.DisposeAsync();
        await _proxy.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Theory]
    [InlineData("lock")]
    [InlineData("decorated")]
    [InlineData("read")]
    [InlineData("latch")]
    public async Task A_long_waiting_contender_writes_nothing_and_confirms_its_session_once_on_acquiring(string kind)
    {
        await using ILeaderLatch leading = _holder.CreateLeaderLatch(Path);
        await using ILeaderLatch candidate = _waiter.CreateLeaderLatch(Path);
        IAsyncDisposable held = kind switch
        {
            "lock" or "decorated" => await _holder.CreateLock(Path).AcquireAsync(),
            "read" => await _holder.CreateReaderWriterLock(Path).AcquireWriteLockAsync(),
            _ => await leading.WaitForLeadershipAsync(),
        };
        Task<IFenced> waiting = WaitAsync();
        await WaitInQueueAsync(heartbeats: 10);
        Assert.Equal(0, _confirmations);

        await held.DisposeAsync();
        IFenced handle = await waiting.WaitAsync(Hang.Limit);

        Assert.Equal((1, SafeAfterConfirmation), (_confirmations, handle.SafeFor));
        await AdvanceAsync(Heartbeat);
        Assert.Equal((2, SafeAfterConfirmation), (_confirmations, handle.SafeFor));

        async Task<IFenced> WaitAsync() => kind switch
        {
            "lock" => await _waiter.CreateLock(Path).AcquireAsync(),
            "decorated" => await ForwardingClient.Wrap(_waiter).CreateLock(Path).AcquireAsync(),
            "read" => await _waiter.CreateReaderWriterLock(Path).AcquireReadLockAsync(),
            _ => await candidate.WaitForLeadershipAsync(),
        };
    }

    [Fact]
    public async Task After_a_short_wait_the_lock_is_acquired_without_confirming_the_session_again()
    {
        await AdvanceAsync(Heartbeat * 2);
        (IDistributedLockHandle held, Task<IDistributedLockHandle> waiting) = await QueueAsync(heartbeats: 0);
        await AdvanceAsync(Heartbeat / 2);

        await held.DisposeAsync();
        IDistributedLockHandle handle = await waiting.WaitAsync(Hang.Limit);

        Assert.Equal((0, SafeAfterConfirmation - (Heartbeat / 2)), (_confirmations, handle.SafeFor));
        _proxy.BlackHole();
        _clock.Advance(handle.SafeFor);
        await RecipeFixture.UntilCancelledAsync(handle.HandleLostToken);
    }

    [Fact]
    public async Task A_waiter_gets_no_lock_handle_until_its_session_is_confirmed()
    {
        (IDistributedLockHandle held, Task<IDistributedLockHandle> waiting) = await QueueAsync(heartbeats: 10);
        SessionInfo first = _waiter.Session;
        _stallsConfirmation = true;

        await held.DisposeAsync();
        await _confirming.Task.WaitAsync(Hang.Limit);
        _clock.Advance(first.Timeout);
        await RecipeFixture.UntilCancelledAsync(first.Lost);

        Assert.False(waiting.IsCompleted);
        _stallsConfirmation = false;
        _proxy.Heal();
        IDistributedLockHandle handle = await waiting.WaitAsync(Hang.Limit);
        Assert.NotEqual(first.Id, _waiter.Session.Id);
        Assert.True(await handle.ConfirmAsync());
    }

    [Fact]
    public async Task A_waiter_whose_znode_is_deleted_while_it_confirms_its_session_queues_again()
    {
        (IDistributedLockHandle held, Task<IDistributedLockHandle> waiting) = await QueueAsync(heartbeats: 10);
        _stallsConfirmation = true;
        await held.DisposeAsync();
        await _confirming.Task.WaitAsync(Hang.Limit);

        await _holder.DeleteAsync($"{Path}/{Assert.Single(await RecipeFixture.ChildrenAsync(_holder, Path))}");
        IDistributedLockHandle next = await _holder.CreateLock(Path).AcquireAsync();
        _stallsConfirmation = false;
        _proxy.Heal();
        await RecipeFixture.UntilChildrenAsync(_holder, Path, 2);

        Assert.False(waiting.IsCompleted);
        long earlier = next.FencingToken;
        await next.DisposeAsync();
        Assert.True((await waiting.WaitAsync(Hang.Limit)).FencingToken > earlier);
    }

    [Fact]
    public async Task DetachAsync_fails_while_the_client_waits_for_a_lock_and_succeeds_after_the_client_releases_the_lock()
    {
        (IDistributedLockHandle held, Task<IDistributedLockHandle> waiting) = await QueueAsync(heartbeats: 10);

        Task detaching = _waiter.DetachAsync().AsTask();
        await _clock.AdvanceToTimerAsync(TimeSpan.FromSeconds(2));
        await Assert.ThrowsAsync<InvalidOperationException>(() => detaching.WaitAsync(Hang.Limit));

        Assert.Equal(0, _confirmations);
        await held.DisposeAsync();
        await (await waiting.WaitAsync(Hang.Limit)).DisposeAsync();
        Assert.NotNull(await _waiter.DetachAsync());
    }

    protected abstract Task<string> StartServerAsync();

    private async Task<(IDistributedLockHandle Held, Task<IDistributedLockHandle> Waiting)> QueueAsync(int heartbeats)
    {
        IDistributedLockHandle held = await _holder.CreateLock(Path).AcquireAsync();
        Task<IDistributedLockHandle> waiting = _waiter.CreateLock(Path).AcquireAsync().AsTask();
        await WaitInQueueAsync(heartbeats);
        return (held, waiting);
    }

    private async Task WaitInQueueAsync(int heartbeats)
    {
        await RecipeFixture.UntilChildrenAsync(_waiter, Path, 2);
        for (int i = 0; i < heartbeats; i++)
            await AdvanceAsync(Heartbeat);
    }

    /// <summary>Advances the clock, then reads twice to ensure that any due heartbeat has been sent and answered.</summary>
    private async Task AdvanceAsync(TimeSpan time)
    {
        _clock.Advance(time);
        await _waiter.ExistsAsync(Path);
        await _waiter.ExistsAsync(Path);
    }

    private FrameVerdict Record(ProxiedFrame frame)
    {
        if (frame is not { Direction: FrameDirection.ToServer, Number: > 1 } || RawClient.ReadRecord<RequestHeader>(frame.Body.Span).Type != OpCode.Multi)
            return FrameVerdict.Forward;

        Interlocked.Increment(ref _confirmations);
        if (_stallsConfirmation)
        {
            _proxy.BlackHole(FrameDirection.ToClient);
            _confirming.TrySetResult();
        }

        return FrameVerdict.Forward;
    }
}

public sealed class WaiterOnServerTests : WaiterContract
{
    private EmbeddedServer? _server;

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await _server!.DisposeAsync();
    }

    protected override async Task<string> StartServerAsync() => (_server = await FrozenTime.StartServerAsync()).ConnectionString;
}
