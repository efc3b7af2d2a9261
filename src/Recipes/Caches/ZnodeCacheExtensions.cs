using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides extension methods that create a znode cache.</summary>
public static class ZnodeCacheExtensions
{
    /// <summary>
    /// Creates a continuously updated local copy of a znode, its children or its subtree. Loading starts immediately in the background.
    /// </summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="root">The path of the root znode. It does not have to exist.</param>
    /// <param name="scope">Which znodes under the root to include.</param>
    /// <returns>The cache. Dispose it to stop watching.</returns>
    public static IZnodeCache CreateCache(this ICoordinationClient client, ZnodePath root, CacheScope scope = CacheScope.Tree) =>
        new ZnodeCache(RecipeContext.Of(client), root, scope);
}
