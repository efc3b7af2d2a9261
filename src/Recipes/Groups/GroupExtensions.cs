using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides extension methods that create a group or a persistent node at a specified znode path.</summary>
public static class GroupExtensions
{
    /// <summary>Creates a group.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The parent path of the member znodes.</param>
    /// <returns>The group. It does not need to be disposed.</returns>
    public static IGroup CreateGroup(this ICoordinationClient client, ZnodePath path) => new Group(RecipeContext.Of(client), path);

    /// <summary>Creates a znode and re-creates it whenever necessary until the returned handle is disposed.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the znode. Missing parents are created.</param>
    /// <param name="data">The data of the znode.</param>
    /// <param name="options">The options that control the znode's lifetime, or <see langword="null"/> to use the defaults.</param>
    /// <returns>
    /// The handle. The znode is created in the background, and <see cref="IPersistentNode.Status"/> reports when it exists.
    /// </returns>
    public static IPersistentNode KeepNode(
        this ICoordinationClient client, ZnodePath path, ReadOnlyMemory<byte> data = default, PersistentNodeOptions? options = null) =>
        new PersistentNode(RecipeContext.Of(client), path, data, options ?? new PersistentNodeOptions());
}
