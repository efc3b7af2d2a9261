using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Dashboard;

/// <summary>The ACL that applies to a znode on a server that enforces inherited ACLs.</summary>
/// <param name="Path">The znode that stores the ACL.</param>
/// <param name="Entries">The ACL, or null if the client may not read it.</param>
internal sealed record NearestAcl(ZnodePath Path, IReadOnlyList<Acl>? Entries)
{
    public static bool IsOpen(IReadOnlyList<Acl> acl) => acl.SequenceEqual(Acl.Open);

    /// <returns>The nearest ACL that is not the open one, starting at the znode itself. Null if there is none, or the znode is gone.</returns>
    public static async Task<NearestAcl?> FindAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            for (; ; path = path.Parent)
            {
                IReadOnlyList<Acl> acl = (await client.GetAclAsync(path, cancellationToken)).Entries;
                if (!IsOpen(acl))
                    return new(path, acl);
                if (path.IsRoot)
                    return null;
            }
        }
        catch (AccessDeniedException)
        {
            return new(path, Entries: null);
        }
        catch (ZnodeNotFoundException)
        {
            return null;
        }
    }
}
