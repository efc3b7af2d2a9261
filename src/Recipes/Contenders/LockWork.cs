namespace Coordination.Recipes;

/// <summary>Specifies what a holder or waiter needs its lock for.</summary>
public enum LockWorkKind
{
    /// <summary>An HTTP request to an endpoint with <c>RequireLock</c>.</summary>
    Request,

    /// <summary>A WebSocket or an event stream of such an endpoint, which is expected to last.</summary>
    Stream,

    /// <summary>A run of a scheduled job.</summary>
    Job,

    /// <summary>
    /// An HTTP request whose own code took the lock, in an application with <c>Coordination.AspNetCore</c>. It may hold the lock for any time.
    /// </summary>
    Handler,

    /// <summary>The handler of a queue worker.</summary>
    QueueItem,
}

/// <summary>Describes what a holder or waiter needs its lock for.</summary>
/// <param name="Kind">The kind of work.</param>
/// <param name="Name">The HTTP method and the route template, the name of the job, or the type of the queue's handler.</param>
public sealed record LockWork(LockWorkKind Kind, string Name)
{
    /// <summary>Gets how long a request waits for the lock at most, or <see langword="null"/> if no limit is recorded.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Gets the maximum hold time of a request, or <see langword="null"/> if none is recorded.</summary>
    public TimeSpan? MaximumHoldTime { get; init; }

    /// <summary>Describes the work, as in <c>POST /orders/{id}</c> or <c>job report</c>.</summary>
    /// <returns>The description.</returns>
    public override string ToString() => Kind switch
    {
        LockWorkKind.Job => $"job {Name}",
        LockWorkKind.QueueItem => $"queue handler {Name}",
        _ => Name,
    };
}
