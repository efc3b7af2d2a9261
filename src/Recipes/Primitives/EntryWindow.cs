using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Limits how many of one client's new acquisitions are creating their znode. The others wait here, in call order. If a backlog waited in
/// the session, every release would queue behind it, and the unreleased znodes would exceed the server's limit for a session.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "No wait handle is created.")]
internal sealed class EntryWindow
{
    /// <summary>More than a server admits from one session at a time, so that the window does not limit throughput.</summary>
    public const int Size = 512;

    private readonly SemaphoreSlim _slots = new(Size);

    /// <summary>Held by the first waiting caller until its request is queued, so that the thread pool cannot reorder the callers.</summary>
    private readonly SemaphoreSlim _first = new(1);

    /// <summary>When a waiting caller last found the client connected. <see cref="_first"/> guards it.</summary>
    private long _connectedAt;

    /// <summary>Calls <paramref name="enter"/> in the caller's turn. Both tokens end only the wait for that turn.</summary>
    /// <exception cref="ConnectionUnavailableException">The client was disconnected for the operation timeout.</exception>
    public async Task<T> RunAsync<T>(
        RecipeContext context, ZnodePath path, Func<Task<T>> enter, CancellationToken elapsed, CancellationToken cancellationToken)
    {
        if (TryTakeSlot())
            return await UseSlotAsync(enter);

        long began = context.Time.GetTimestamp();
        Task<T> entering;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(elapsed, cancellationToken);
        await _first.WaitAsync(either.Token);
        try
        {
            await TakeSlotAsync(context, path, began, either.Token);
            entering = UseSlotAsync(enter);
        }
        finally
        {
            _first.Release();
        }

        return await entering;
    }

    /// <summary>Waits out an outage for the rest of the call's operation timeout, so that the waiting callers do not time out in turn.</summary>
    private static async Task WaitForServerAsync(RecipeContext context, ZnodePath path, long began, CancellationToken cancellationToken)
    {
        TimeSpan left = context.Client.OperationTimeout - context.Time.GetElapsedTime(began);
        using var timer = new CancellationTokenSource(left > TimeSpan.Zero ? left : TimeSpan.Zero, context.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellationToken);
        try
        {
            await context.Client.ExistsAsync(path, either.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new ConnectionUnavailableException(
                $"Cannot acquire {path} because no connection was available. {context.Client.ConnectionProblem}", path);
        }
    }

    private async Task<T> UseSlotAsync<T>(Func<Task<T>> enter)
    {
        try
        {
            return await enter();
        }
        finally
        {
            _slots.Release();
        }
    }

    private bool TryTakeSlot() => _first.CurrentCount == 1 && _slots.Wait(0, CancellationToken.None);

    private async Task TakeSlotAsync(RecipeContext context, ZnodePath path, long began, CancellationToken cancellationToken)
    {
        await _slots.WaitAsync(cancellationToken);
        try
        {
            if (context.Client.ConnectionProblem is not null)
                await WaitForServerAsync(context, path, Math.Max(began, _connectedAt), cancellationToken);
            _connectedAt = context.Time.GetTimestamp();
        }
        catch (Exception)
        {
            _slots.Release();
            throw;
        }
    }
}
