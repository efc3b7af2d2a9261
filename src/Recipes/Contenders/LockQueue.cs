using System.Diagnostics;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Represents the holders and waiters of a lock at a point in time.</summary>
/// <param name="Name">The name of the lock.</param>
/// <param name="Contenders">All holders and waiters, in queue order.</param>
public sealed record LockQueue(string Name, IReadOnlyList<LockContender> Contenders)
{
    /// <summary>Gets the first holder of the lock, or <see langword="null"/> if the lock is free.</summary>
    public LockContender? Holder => Contenders.FirstOrDefault(static contender => contender.IsHolder);

    /// <summary>Gets all holders. A reader-writer lock can have several readers, and a semaphore can have several leases.</summary>
    public IEnumerable<LockContender> Holders => Contenders.Where(static contender => contender.IsHolder);

    /// <summary>Gets the waiters, in queue order.</summary>
    public IEnumerable<LockContender> Waiters => Contenders.Where(static contender => !contender.IsHolder);
}

/// <summary>Describes a holder or waiter of a lock.</summary>
/// <param name="Path">The path of the contender's znode.</param>
/// <param name="Identity">
/// The owner description. By default, this library stores the host name and process ID, and Curator stores the IP address.
/// </param>
/// <param name="SessionId">The ID of the session that owns the znode.</param>
/// <param name="Since">The time when the contender joined the queue, according to the server's clock.</param>
/// <param name="Position">The zero-based position in the queue.</param>
/// <param name="FencingToken">The ID of the transaction that created the znode.</param>
public sealed record LockContender(ZnodePath Path, string Identity, long SessionId, DateTimeOffset Since, int Position, long FencingToken)
{
    /// <summary>Gets a value that indicates whether the contender holds the lock.</summary>
    public bool IsHolder { get; init; } = Position == 0;

    /// <summary>Gets the mode, exclusive or shared, in which the contender requested the lock.</summary>
    public LockMode Mode { get; init; }

    /// <summary>
    /// Gets the W3C <c>traceparent</c> of the trace that requested the lock, or <see langword="null"/> if the request was not traced.
    /// </summary>
    public string? TraceParent { get; init; }

    /// <summary>
    /// Gets the name of the owner's application, or <see langword="null"/> if it is not known. This library stores the name with the default
    /// <see cref="LockOptions.Identity"/>.
    /// </summary>
    public string? Application { get; init; }

    /// <summary>Gets the ID of the trace in <see cref="TraceParent"/>, or <see langword="null"/> if there is none.</summary>
    public string? TraceId => ActivityContext.TryParse(TraceParent, traceState: null, out ActivityContext trace) ? trace.TraceId.ToHexString() : null;

    /// <summary>
    /// Gets what the owner needs the lock for, or <see langword="null"/> if it is not known. Scheduled jobs and, with
    /// <c>Coordination.AspNetCore</c>, HTTP requests store it with the default <see cref="LockOptions.Identity"/>.
    /// </summary>
    public LockWork? Work { get; init; }

    /// <summary>Gets a value that indicates whether the holder was asked to release the lock, and has not read that request yet.</summary>
    public bool IsReleaseRequested { get; init; }

    /// <summary>Gets the <see cref="LockOptions.MaximumHoldTime"/> that the holder has exceeded, or <see langword="null"/> if it has not.</summary>
    public TimeSpan? ExceededHoldTime { get; init; }

    /// <summary>The list of the other locks that the caller held when it queued. See <see cref="HeldLock"/>.</summary>
    internal string? HeldLocks { get; private init; }

    internal static IReadOnlyList<LockContender> Describe(IEnumerable<ContenderView> views) => [.. views.Select(Describe)];

    internal static LockContender Describe(Znode holder) =>
        Describe(new(holder.Path, Encoding.UTF8.GetString(holder.Data.Span), holder.Stat, LockMode.Exclusive, Holds: true), position: 0);

    private static LockContender Describe(ContenderView view, int position)
    {
        string unmarked = OverdueMark.RemoveFrom(view.Text), text = ReleaseSignal.RemoveFrom(unmarked);
        (string identity, string? traceParent) = ContenderIdentity.Read(text, out string? application);
        var since = DateTimeOffset.FromUnixTimeMilliseconds(view.Stat.Ctime);
        return new LockContender(view.Path, identity, view.Stat.EphemeralOwner, since, position, view.Stat.Czxid)
        {
            IsHolder = view.Holds,
            Mode = view.Mode,
            TraceParent = traceParent,
            Application = application,
            Work = WorkMarker.Read(text),
            ExceededHoldTime = OverdueMark.LimitIn(view.Text),
            HeldLocks = HeldLock.ListIn(text),
            IsReleaseRequested = text.Length < unmarked.Length,
        };
    }
}
