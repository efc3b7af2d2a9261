using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>One znode in a queue.</summary>
/// <param name="Path">Its path.</param>
/// <param name="Sequence">Its number.</param>
/// <param name="Czxid">The transaction that created it; of a reader that a writer has become, the one that created the writer.</param>
/// <param name="Owner">The session that owns it.</param>
/// <param name="Data">What it says about its owner.</param>
internal sealed record Contender(ZnodePath Path, int Sequence, long Czxid, long Owner, ReadOnlyMemory<byte> Data)
{
    /// <summary>Its place among the contenders of the same client, or null if it takes no part in that queue.</summary>
    public LocalWaiter? Waiter { get; init; }
}

/// <summary>A contender that has just entered its queue.</summary>
/// <param name="Contender">The contender.</param>
/// <param name="Look">The queue as it was then; null if it could not be read.</param>
internal readonly record struct QueueArrival(Contender Contender, QueueLook? Look);

/// <summary>
/// What a contender remembers of a look at its queue. It may wait for long, and beside many others: if each kept the names of all, their
/// number would grow with its square.
/// </summary>
/// <param name="Place">Where it stood.</param>
/// <param name="First">The first in the queue; null if there was none.</param>
/// <param name="ChangedBy">The last transaction that had changed the queue.</param>
/// <param name="Unverified">The blockers to check before waiting, because they may be nested locks.</param>
internal readonly record struct QueueLook(ContenderPlace Place, string? First, long ChangedBy, IReadOnlyList<string> Unverified);

/// <summary>A contender as <c>InspectAsync</c> and <c>GetParticipantsAsync</c> see it, the first in the queue first.</summary>
/// <param name="Path">Its path.</param>
/// <param name="Text">Its data as UTF-8.</param>
/// <param name="Stat">What the server knows about it.</param>
/// <param name="Mode">Whether others may hold beside it.</param>
/// <param name="Holds">Whether it holds.</param>
internal sealed record ContenderView(ZnodePath Path, string Text, ZnodeStat Stat, LockMode Mode, bool Holds);

/// <summary>Where a contender stands.</summary>
internal enum Turn
{
    /// <summary>Its turn has come, and its znode belongs to the present session.</summary>
    First,

    /// <summary>Waiting for an earlier contender.</summary>
    Behind,

    /// <summary>Its znode is gone or belongs to a session that has ended.</summary>
    Gone,
}
