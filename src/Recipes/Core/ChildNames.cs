using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

internal static class ChildNames
{
    /// <summary>
    /// Returns the names in ordinal order. A missing parent counts as empty, because the server deletes empty containers.
    /// </summary>
    public static async ValueTask<IReadOnlyList<string>> NamesAsync(
        this ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.GetChildrenAsync(path, cancellationToken)).Names;
        }
        catch (ZnodeNotFoundException)
        {
            return [];
        }
    }

    /// <summary>Returns null if the znode is missing, and zeros if the client may not read it.</summary>
    public static async Task<ZnodeStat?> StatOrZerosAsync(this ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return await client.ExistsAsync(path, cancellationToken);
        }
        catch (AccessDeniedException)
        {
            return default(ZnodeStat);
        }
    }
}
