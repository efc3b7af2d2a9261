using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>
/// Replaces the znode of a service that an instance created before <c>/apps</c> was adopted. That znode is a container, so the server would
/// delete it with its ACL after the last instance, and the application could not create it again. A client cannot see or change a znode's kind.
/// </summary>
/// <param name="acl">The ACL of the owner's services.</param>
internal sealed class ServiceAdoption(Administration admin, ZnodePath service, IReadOnlyList<Acl> acl)
{
    private const int Attempts = 5;

    /// <summary>Returns the consequences that the user must confirm.</summary>
    public async Task<List<string>> PlanAsync(CancellationToken cancellationToken)
    {
        List<WalkedZnode> tree = await ReadAsync(cancellationToken);
        List<string> consequences = [];
        if (tree.Exists(static znode => znode.IsEphemeral))
        {
            consequences.Add(
                $"The running instances of '{service.Name}' leave discovery. Those that use the .NET SDK and the application's identity register "
                + "again by themselves. Restart the others with that identity.");
        }

        IEnumerable<string> writers =
            from entry in tree.Take(1).SelectMany(static znode => znode.Acl)
            where !AclEditor.IsWorld(entry) && (entry.Permissions & ~Permissions.Read) != Permissions.None
            select Identity.Of(entry);
        if (Identity.Describe(writers.Except(acl.Select(Identity.Of), StringComparer.Ordinal)) is [_, ..] losers)
            consequences.Add($"These can no longer register the service '{service.Name}': {losers}.");
        return consequences;
    }

    public async Task ApplyAsync(CancellationToken cancellationToken)
    {
        for (int attempt = 1; await ReadAsync(cancellationToken) is [_, ..] tree; attempt++)
        {
            try
            {
                await Administration.CommitAsync(Replace(tree), cancellationToken);
                return;
            }
            catch (CliException e) when (e.Code is ExitCodes.Conflict or ExitCodes.NotFound && attempt < Attempts)
            {
                // An instance has registered or left since the read.
            }
        }
    }

    private IZnodeTransaction Replace(List<WalkedZnode> tree)
    {
        IZnodeTransaction change = admin.Client.BeginTransaction();
        foreach (WalkedZnode znode in Enumerable.Reverse(tree))
            change.Delete(znode.Path, znode.Stat.Version);

        // Only its own session can create an ephemeral znode again.
        change.Create(service, tree[0].Data, new() { Acl = acl });
        foreach (WalkedZnode znode in tree.Skip(1).Where(static znode => !znode.IsEphemeral))
            change.Create(znode.Path, znode.Data, new() { Acl = znode.Acl });
        return change;
    }

    /// <summary>Returns the subtree to replace, or an empty list.</summary>
    private async Task<List<WalkedZnode>> ReadAsync(CancellationToken cancellationToken)
    {
        // A znode that is newer than the registry is the administrator's work, so it keeps its instances and its ACL entries.
        ZnodeStat? registry = await admin.Client.ExistsAsync(ApplicationRegistry.RegistryPath, cancellationToken);
        ZnodeStat? existing = await admin.Client.ExistsAsync(service, cancellationToken);
        if (existing?.Czxid > registry?.Czxid)
            return [];

        try
        {
            return await SubtreeWalker.WalkAsync(admin.Client, service, new() { ReadAcl = true, ReadData = true }, cancellationToken)
                .ToListAsync(cancellationToken);
        }
        catch (ZnodeNotFoundException)
        {
            return [];
        }
    }
}
