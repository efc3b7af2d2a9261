using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The znode of one holder or waiter in the queue of a lock, semaphore or election.</summary>
/// <param name="Sequence">The sequence number in its name.</param>
/// <param name="Czxid">The zxid of its create. A reader that was downgraded from a writer keeps the writer's czxid.</param>
/// <param name="Owner">The session that owns it.</param>
/// <param name="Data">The znode's data, which identifies its owner.</param>
internal sealed record Contender(ZnodePath Path, int Sequence, long Czxid, long Owner, ReadOnlyMemory<byte> Data)
{
    public ReadOnlySpan<char> Name => Path.Value.AsSpan(Path.Value.LastIndexOf('/') + 1);

    /// <summary>The contender's entry in the client's in-memory list of waiters for this path, or null if it is not in that list.</summary>
    public LocalWaiter? Waiter { get; init; }

    /// <summary>The record of the application's call, or null if the contender belongs to a semaphore or to another recipe.</summary>
    public LockTicket? Ticket { get; init; }

    /// <summary>The zxid that created this znode. It differs from <see cref="Czxid"/> only after a downgrade.</summary>
    public long ZnodeCzxid { get; init; } = Czxid;

    /// <summary>Describes this contender from memory, without its position and time.</summary>
    public LockContender Describe() =>
        LockContender.Describe(new Znode(Path, Data, default(ZnodeStat) with { Czxid = Czxid, EphemeralOwner = Owner }));
}

/// <summary>A newly created contender and its position. The position is null if the queue was not listed with the create.</summary>
internal readonly record struct QueueArrival(Contender Contender, QueueView? View);

/// <summary>The part of a queue listing that one waiter needs. Keeping all names for every waiter would take quadratic memory.</summary>
/// <param name="Place">The contender's position.</param>
/// <param name="First">The name of the first contender, or null if there was none.</param>
/// <param name="ChangedBy">The zxid of the last change to the queue.</param>
/// <param name="Unverified">The children that appear to block the contender, but may be nested locks and must be checked.</param>
internal readonly record struct QueueView(ContenderPlace Place, string? First, long ChangedBy, IReadOnlyList<string> Unverified);

internal enum WaitOutcome
{
    /// <summary>The contender is no longer blocked, and its znode belongs to the current session.</summary>
    First,

    /// <summary>The contender is still blocked by an earlier one.</summary>
    Behind,

    /// <summary>The contender's znode was deleted or belongs to a session that has ended.</summary>
    Gone,

    /// <summary>
    /// The wait's token was canceled. Most callers of a busy semaphore leave its entry lock this way, and an exception would be thrown
    /// again by every method that it passes.
    /// </summary>
    Canceled,
}
