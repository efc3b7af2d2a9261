using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>One znode in a queue.</summary>
/// <param name="Sequence">The sequence number in its name.</param>
/// <param name="Czxid">The zxid of its create. A reader that was downgraded from a writer keeps the writer's czxid.</param>
/// <param name="Owner">The session that owns it.</param>
/// <param name="Data">The znode's data, which identifies its owner.</param>
internal sealed record Contender(ZnodePath Path, int Sequence, long Czxid, long Owner, ReadOnlyMemory<byte> Data)
{
    /// <summary>The contender's entry in its client's local queue, or null if it does not use one.</summary>
    public LocalWaiter? Waiter { get; init; }
}

/// <summary>A newly created contender and its position. The position is null if the queue was not listed with the create.</summary>
internal readonly record struct QueueArrival(Contender Contender, QueueView? View);

/// <summary>
/// The part of a queue listing that a waiter keeps. If every waiter kept all names, memory use would be quadratic in the queue's length.
/// </summary>
/// <param name="Place">The contender's position.</param>
/// <param name="First">The name of the first contender, or null if there was none.</param>
/// <param name="ChangedBy">The zxid of the last change to the queue.</param>
/// <param name="Unverified">The blockers to check before waiting, because they may be nested locks.</param>
internal readonly record struct QueueView(ContenderPlace Place, string? First, long ChangedBy, IReadOnlyList<string> Unverified);

/// <summary>
/// A contender as reported by <c>InspectAsync</c> and <c>GetParticipantsAsync</c>. <c>Text</c> is its data, decoded as UTF-8.
/// </summary>
internal sealed record ContenderView(ZnodePath Path, string Text, ZnodeStat Stat, LockMode Mode, bool Holds);

/// <summary>The outcome of a contender's wait.</summary>
internal enum WaitOutcome
{
    /// <summary>The contender is no longer blocked, and its znode belongs to the current session.</summary>
    First,

    /// <summary>An earlier contender still blocks it.</summary>
    Behind,

    /// <summary>Its znode is gone or belongs to a session that has ended.</summary>
    Gone,
}
