using System.Runtime.CompilerServices;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Creates groups, persistent nodes and partitioners by name under the base path passed to <c>AddGroups</c>. Names are encoded as described
/// for <see cref="IDistributedLockProvider"/>.
/// </summary>
public interface IGroupProvider
{
    /// <summary>Creates a group.</summary>
    /// <param name="name">The name, relative to the base path. Use <c>/</c> to separate path segments.</param>
    /// <returns>The group.</returns>
    IGroup CreateGroup(string name);

    /// <summary>Creates a znode and re-creates it whenever necessary until the returned handle is disposed.</summary>
    /// <param name="name">The name, relative to the base path. Use <c>/</c> to separate path segments.</param>
    /// <param name="data">The data of the znode.</param>
    /// <param name="options">The options that control the znode's lifetime, or <see langword="null"/> to use the defaults.</param>
    /// <returns>
    /// The handle. The znode is created in the background, and <see cref="IPersistentNode.Status"/> reports when it exists.
    /// </returns>
    IPersistentNode KeepNode(string name, ReadOnlyMemory<byte> data = default, PersistentNodeOptions? options = null);

    /// <summary>Creates a partitioner, which distributes partitions among processes.</summary>
    /// <param name="name">The name, relative to the base path. Use <c>/</c> to separate path segments.</param>
    /// <param name="partitions">The names of the partitions that this process can run.</param>
    /// <param name="options">The lock's owner identity and hold policy, or <see langword="null"/> to use the defaults.</param>
    /// <returns>The partitioner.</returns>
    IPartitioner CreatePartitioner(string name, IEnumerable<string> partitions, LockOptions? options = null);

    /// <summary>Creates a partitioner, which distributes a changing set of partitions among processes.</summary>
    /// <param name="name">The name, relative to the base path. Use <c>/</c> to separate path segments.</param>
    /// <param name="partitions">
    /// The source of the names. Each value is the complete list, and the process joins after the first. If the source fails, the last list
    /// stays in effect, and the partitioner subscribes again after a delay. A null or empty name is logged and skipped.
    /// </param>
    /// <param name="options">The lock's owner identity and hold policy, or <see langword="null"/> to use the defaults.</param>
    /// <returns>The partitioner.</returns>
    [OverloadResolutionPriority(-1)]
    IPartitioner CreatePartitioner(string name, IObservable<IEnumerable<string>> partitions, LockOptions? options = null);
}

internal sealed class GroupProvider(RecipeContext context, ZnodePath basePath) : IGroupProvider
{
    public IGroup CreateGroup(string name) => new Group(context, context.Names.ToPath(basePath, name));

    public IPersistentNode KeepNode(string name, ReadOnlyMemory<byte> data = default, PersistentNodeOptions? options = null) =>
        new PersistentNode(context, context.Names.ToPath(basePath, name), data, options ?? new PersistentNodeOptions());

    public IPartitioner CreatePartitioner(string name, IEnumerable<string> partitions, LockOptions? options = null) =>
        new Partitioner(context, context.Names.ToPath(basePath, name), partitions, options ?? new LockOptions());

    public IPartitioner CreatePartitioner(string name, IObservable<IEnumerable<string>> partitions, LockOptions? options = null) =>
        new Partitioner(context, context.Names.ToPath(basePath, name), partitions, options ?? new LockOptions());
}
