using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Dashboard;

/// <summary>Deletes one specific holder of a lock, for the dashboard and for the tool.</summary>
internal static class LockBreaker
{
    public const string Warning =
        "The holder's work may continue and overlap the next holder's, unless its writes are fenced. Holders from other libraries are not told.";

    /// <returns>False if that holder is gone.</returns>
    public static async Task<bool> BreakAsync(ICoordinationClient client, ZnodePath holder, long fencingToken, CancellationToken cancellationToken)
    {
        await client.SyncAsync(holder, cancellationToken);
        while (await client.TryGetAsync(holder, cancellationToken) is { } znode && znode.Stat.Czxid == fencingToken)
        {
            try
            {
                // A name with Curator's UUID is never used again.
                if (holder.Name.StartsWith("_c_", StringComparison.Ordinal))
                    return await client.DeleteAsync(holder, expectedVersion: null, options: null, cancellationToken);

                ZnodeStat stat = await RaiseVersionAsync(client, znode, cancellationToken);
                return stat.Czxid == fencingToken && await client.DeleteAsync(holder, stat.Version, options: null, cancellationToken);
            }
            catch (Exception e) when (e is VersionMismatchException or ZnodeNotFoundException)
            {
                // The znode has changed since it was read, so check again whose it is.
            }
        }

        return false;
    }

    /// <summary>
    /// A successor can get the same name, and a delete cannot check the czxid. It can check the version, which is 0 for a successor. Without
    /// the right to write, only the read before the delete protects a successor.
    /// </summary>
    private static async Task<ZnodeStat> RaiseVersionAsync(ICoordinationClient client, Znode holder, CancellationToken cancellationToken)
    {
        try
        {
            return await client.SetAsync(holder.Path, holder.Data, holder.Stat.Version, cancellationToken);
        }
        catch (AccessDeniedException)
        {
            return await client.ExistsAsync(holder.Path, cancellationToken) ?? default;
        }
    }
}
