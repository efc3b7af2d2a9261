using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>Specifies the recipe that a queue of contenders belongs to.</summary>
public enum RecipeKind
{
    /// <summary>
    /// A lock with one holder. Curator's <c>LeaderSelector</c>, kazoo's <c>Election</c> and <c>WriteLock</c>, and
    /// <see cref="ElectionLayout.Selector"/> create the same znodes, so they are reported as mutexes.
    /// </summary>
    Mutex,

    /// <summary>A lock with one writer or several readers.</summary>
    ReaderWriterLock,

    /// <summary>A semaphore. Each lease is one holder.</summary>
    Semaphore,

    /// <summary>An election in the layout of <see cref="ILeaderLatch"/> and Curator's <c>LeaderLatch</c>.</summary>
    Election,
}

/// <summary>Describes a lock or an election.</summary>
/// <param name="Path">The path that the participants use for the lock or election.</param>
/// <param name="Kind">The recipe.</param>
/// <param name="Naming">
/// How the znodes are named. <see cref="ContenderNaming.CuratorHonouringKazoo"/> means that the path has both Curator's and kazoo's names.
/// All namings on a path are reported as one queue, although other libraries wait only for their own.
/// </param>
/// <param name="Contenders">The holders and waiters, in queue order.</param>
public sealed record LockDescription(ZnodePath Path, RecipeKind Kind, ContenderNaming Naming, IReadOnlyList<LockContender> Contenders)
{
    /// <summary>Gets the holders, or the leader of an election.</summary>
    public IEnumerable<LockContender> Holders => Contenders.Where(static contender => contender.IsHolder);

    /// <summary>Gets the waiters, in queue order.</summary>
    public IEnumerable<LockContender> Waiters => Contenders.Where(static contender => !contender.IsHolder);
}
