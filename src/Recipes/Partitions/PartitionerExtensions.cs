using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides extension methods that create or observe a partitioner at a specified znode path.</summary>
public static class PartitionerExtensions
{
    /// <summary>Creates a partitioner, which distributes partitions among processes.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the partitioner. All processes that use this path share the partitions.</param>
    /// <param name="partitions">The names of the partitions that this process can run.</param>
    /// <param name="options">The lock's owner identity and hold policy, or <see langword="null"/> to use the defaults.</param>
    /// <returns>The partitioner. It does not need to be disposed.</returns>
    public static IPartitioner CreatePartitioner(
        this ICoordinationClient client, ZnodePath path, IEnumerable<string> partitions, LockOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(partitions);
        return new Partitioner(RecipeContext.Of(client), path, partitions, options ?? new LockOptions());
    }

    /// <summary>Creates a partitioner, which distributes a changing set of partitions among processes.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the partitioner. All processes that use this path share the partitions.</param>
    /// <param name="partitions">
    /// The source of the names. Each value is the complete list, and the process joins after the first. If the source fails, the last list
    /// stays in effect, and the partitioner subscribes again after a delay. A null or empty name is logged and skipped.
    /// </param>
    /// <param name="options">The lock's owner identity and hold policy, or <see langword="null"/> to use the defaults.</param>
    /// <returns>The partitioner. It does not need to be disposed.</returns>
    [OverloadResolutionPriority(-1)]
    public static IPartitioner CreatePartitioner(
        this ICoordinationClient client, ZnodePath path, IObservable<IEnumerable<string>> partitions, LockOptions? options = null) =>
        new Partitioner(RecipeContext.Of(client), path, partitions, options ?? new LockOptions());

    /// <summary>Watches the owners of a partitioner's partitions without joining it. The sequence emits the current owners, and then the changes.</summary>
    /// <remarks>
    /// Each subscriber is called on the thread pool, and a slow one receives only the latest value. The sequence continues across outages and
    /// sessions, and completes when the client is disposed. A denied read is logged and retried, and the owners are unknown meanwhile.
    /// </remarks>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the partitioner or the partitioned service. It does not have to exist.</param>
    /// <returns>The sequence of owners.</returns>
    public static IObservable<PartitionOwners> ObservePartitionOwners(this ICoordinationClient client, ZnodePath path)
    {
        RecipeContext context = RecipeContext.SharedBy(client);
        return OwnerWatch.OnThreadPool(context, OwnerWatch.Observe(context, path));
    }
}
