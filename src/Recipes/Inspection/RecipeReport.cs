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

    internal IReadOnlyList<QueueStatus> Queues { get; init; } = [];
}

/// <summary>Describes a service in the layout of Curator's service discovery and Spring Cloud Zookeeper.</summary>
/// <param name="Path">The parent of the instances' znodes.</param>
/// <param name="Name">The name of the service.</param>
/// <param name="Instances">The instances, sorted by ID.</param>
public sealed record ServiceDescription(ZnodePath Path, string Name, IReadOnlyList<InstanceDescription> Instances)
{
    /// <summary>Whether applications share services on these servers, but cannot find these instances through the shared path.</summary>
    internal bool IsPrivate { get; init; }
}

/// <summary>Describes a registered instance of a service.</summary>
/// <param name="Path">The path of its znode.</param>
/// <param name="Instance">The registration.</param>
/// <param name="SessionId">The ID of the session that owns the znode, or zero if the znode is persistent.</param>
/// <param name="Since">The time when the znode was created, according to the server's clock.</param>
/// <param name="IsAvailable">Whether callers may pick the instance: it is enabled, and any Spring Cloud status is <c>UP</c>.</param>
public sealed record InstanceDescription(ZnodePath Path, ServiceInstance Instance, long SessionId, DateTimeOffset Since, bool IsAvailable);
