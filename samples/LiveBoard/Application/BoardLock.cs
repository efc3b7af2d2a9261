using System.Reactive.Subjects;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace LiveBoard;

/// <summary>Whether this instance holds the lock or is waiting for it. Another instance may hold it while this one is idle.</summary>
internal enum LockState
{
    Idle,
    Waiting,
    Held,
}

/// <summary>The lock that the page controls. Acquiring it can take long, so the wait continues after the HTTP request returns.</summary>
internal sealed class BoardLock(IDistributedLockProvider locks) : IAsyncDisposable
{
    public const string BasePath = "/liveboard/locks";
    public static readonly ZnodePath Path = BasePath + "/board";

    private readonly BehaviorSubject<LockState> _state = new(LockState.Idle);
    private CancellationTokenSource? _stop;
    private Task _hold = Task.CompletedTask;

    public IObservable<LockState> States => _state;

    public IDistributedLock Lock { get; } = locks.CreateLockAt(Path);

    /// <summary>Starts acquiring the lock. <see cref="States"/> reports the progress.</summary>
    public void Take()
    {
        var stop = new CancellationTokenSource();
        if (Interlocked.CompareExchange(ref _stop, stop, null) is null)
            _hold = HoldAsync(stop.Token);
    }

    /// <summary>Releases the lock, or cancels the wait for it.</summary>
    public async Task ReleaseAsync()
    {
        if (Volatile.Read(ref _stop) is { } stop)
            await stop.CancelAsync();
        await _hold;
    }

    public async ValueTask DisposeAsync()
    {
        await ReleaseAsync();
        _state.Dispose();
    }

    private async Task HoldAsync(CancellationToken stop)
    {
        try
        {
            _state.OnNext(LockState.Waiting);
            await using IDistributedLockHandle handle = await Lock.AcquireAsync(stop);
            _state.OnNext(LockState.Held);
            using CancellationTokenSource ends = handle.CreateLinkedTokenSource(stop);
            await Task.Delay(Timeout.Infinite, ends.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or ConnectionUnavailableException)
        {
            // The user released the lock or canceled the wait, the lock was lost, or no server could be reached.
        }
        finally
        {
            _state.OnNext(LockState.Idle);
            Volatile.Write(ref _stop, null);
        }
    }
}
