using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>Describes the locks, elections and services that <see cref="RecipeInspector"/> found. Each list is sorted by path.</summary>
public sealed record RecipeReport
{
    /// <summary>Gets the mutexes, reader-writer locks and semaphores that have a holder or a waiter.</summary>
    public IReadOnlyList<LockDescription> Locks { get; init; } = [];

    /// <summary>Gets the elections that have a participant. The holder is the leader.</summary>
    public IReadOnlyList<LockDescription> Elections { get; init; } = [];

    /// <summary>Gets the services that have an instance.</summary>
    public IReadOnlyList<ServiceDescription> Services { get; init; } = [];

    /// <summary>Gets the partitioners and the failing work. It is empty unless a scan has <see cref="RecipeScanOptions.IncludeWork"/>.</summary>
    public WorkReport Work { get; init; } = new([], []);

    /// <summary>Gets the znodes that a scan had no permission to read. Under them, only registered applications were scanned.</summary>
    public IReadOnlyList<ZnodePath> Skipped { get; init; } = [];
}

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

/// <summary>Describes a service in the layout of Curator's service discovery and Spring Cloud Zookeeper.</summary>
/// <param name="Path">The parent of the instances' znodes.</param>
/// <param name="Name">The name of the service.</param>
/// <param name="Instances">The instances, sorted by ID.</param>
public sealed record ServiceDescription(ZnodePath Path, string Name, IReadOnlyList<InstanceDescription> Instances);

/// <summary>Describes a registered instance of a service.</summary>
/// <param name="Path">The path of its znode.</param>
/// <param name="Instance">The registration.</param>
/// <param name="SessionId">The ID of the session that owns the znode, or zero if the znode is persistent.</param>
/// <param name="Since">The time when the znode was created, according to the server's clock.</param>
/// <param name="IsAvailable">Whether callers may pick the instance: it is enabled, and any Spring Cloud status is <c>UP</c>.</param>
public sealed record InstanceDescription(ZnodePath Path, ServiceInstance Instance, long SessionId, DateTimeOffset Since, bool IsAvailable);
