using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The state of one call that acquires ownership. The steps of a semaphore or a composite lock share it.</summary>
internal sealed record LockCall(RecipeContext Context, ZnodePath Path, Acquisition Span, WaitLimit Limit) : IDisposable
{
    /// <summary>The call's record in its caller's context. Only an application's own call for a lock has one.</summary>
    public LockTicket? Ticket { get; init; }

    /// <summary>Whether the call has created a znode. It then skips the <see cref="EntryWindow"/>, and keeps waiting in an outage.</summary>
    public bool HasEntered { get; set; }

    /// <summary>The queue that the call joined last.</summary>
    public LocalQueue? Queue { get; private set; }

    /// <summary>Starts a call's span and timeout. Use it in an async method, which keeps the span out of its caller's context.</summary>
    public static LockCall Begin(
        RecipeContext context, string recipe, ZnodePath path, TimeSpan timeout, TimeSpan? outageTimeout, LockTicket? ticket, CancellationToken canceled)
    {
        canceled.ThrowIfCancellationRequested();
        return new(context, path, new(context, recipe, path), new(context, timeout, outageTimeout, canceled)) { Ticket = ticket };
    }

    /// <summary>Runs a call's steps, which return null after the timeout.</summary>
    public static async Task<T?> RunAsync<T>(
        RecipeContext context, string recipe, ZnodePath path, TimeSpan timeout, TimeSpan? outageTimeout, LockTicket? ticket,
        Func<LockCall, CancellationToken, Task<T?>> steps, CancellationToken cancellationToken)
        where T : class
    {
        using LockCall call = Begin(context, recipe, path, timeout, outageTimeout, ticket, cancellationToken);
        try
        {
            return call.Completed(await steps(call, call.Limit.Requests));
        }
        catch (Exception e)
        {
            call.Failed(e);
            throw;
        }
    }

    /// <summary>Records the result of the call's steps, and returns it.</summary>
    public T? Completed<T>(T? result)
        where T : class
    {
        if (result is not null)
            Span.Succeeded();
        return result;
    }

    /// <summary>Records a failure of the call's steps. If their requests were canceled, it throws the exception that says why.</summary>
    public void Failed(Exception failure)
    {
        if (failure is OperationCanceledException && Limit.Requests.IsCancellationRequested)
            throw Limit.Explain(Path);
        if (failure is CoordinationException)
            Span.Failed(failure);
    }

    /// <summary>Records the call's entry in a local queue, which is asked for overtime when the timeout elapses.</summary>
    public void QueuedAs(LocalWaiter? waiter)
    {
        if (waiter is not null)
            (Queue, Limit.Waiter) = (waiter.Queue, waiter);
    }

    public void Dispose()
    {
        Limit.Dispose();
        Span.Dispose();
    }
}
