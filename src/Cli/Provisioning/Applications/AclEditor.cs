using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>Changes single entries of ACLs, so that the entries that an operator has added stay.</summary>
internal sealed class AclEditor(ICoordinationClient client)
{
    public static bool IsWorld(Acl entry) => entry.Scheme == "world";

    public static bool LetsEveryoneWrite(Acl entry) => IsWorld(entry) && (entry.Permissions & ~Permissions.Read) != Permissions.None;

    /// <summary>Combines the entries for each identity into one.</summary>
    public static Acl[] Merge(IEnumerable<Acl> entries) =>
    [
        .. entries.GroupBy(Identity.Of, StringComparer.Ordinal)
            .Select(static same => same.Aggregate(static (all, next) => all with { Permissions = all.Permissions | next.Permissions })),
    ];

    /// <summary>Removes the entries without permissions. An ACL cannot be empty, so they stay if it has no others.</summary>
    public static Acl[] WithoutEmptyEntries(Acl[] acl) =>
        Array.FindAll(acl, static entry => entry.Permissions != Permissions.None) is [_, ..] rest ? rest : acl;

    /// <summary>Creates the znode if it is missing, adds the grants, and removes an entry that lets everyone write.</summary>
    public async Task ProtectAsync(ZnodePath path, IReadOnlyList<Acl> grants, CancellationToken cancellationToken)
    {
        if (await client.ExistsAsync(path, cancellationToken) is null)
            await client.CreateAsync(path, default, new() { Acl = Merge(grants), PersistentParents = true }, cancellationToken);
        else
            await ChangeAsync(path, acl => Merge([.. acl.Where(static entry => !LetsEveryoneWrite(entry)), .. grants]), cancellationToken);
    }

    /// <summary>Adds grants to a znode that has its own ACL. A znode with the open ACL keeps inheriting.</summary>
    public Task GrantAsync(ZnodePath path, IEnumerable<Acl> grants, CancellationToken cancellationToken) =>
        ChangeAsync(path, acl => AclTree.IsOpen(acl) ? acl : Merge([.. acl, .. grants]), cancellationToken);

    /// <summary>Takes all permissions except <paramref name="kept"/> from the identities, in every ACL of a subtree.</summary>
    public Task RestrictAsync(ZnodePath root, IReadOnlyList<string> identities, Permissions kept, CancellationToken cancellationToken) =>
        RestrictAsync(root, identities, kept, spared: null, cancellationToken);

    /// <param name="spared">A subtree that stays unchanged.</param>
    public async Task RestrictAsync(
        ZnodePath root, IReadOnlyList<string> identities, Permissions kept, ZnodePath? spared, CancellationToken cancellationToken)
    {
        IEnumerable<ZnodePath> paths =
            from znode in await ReadTreeAsync(root, cancellationToken)
            where znode.Acl.Any(IsTheirs)
            where !spared.HasValue || !znode.Path.IsAtOrBelow(spared.Value)
            select znode.Path;
        await SubtreeWalker.PipelineAsync(paths, path => ChangeAsync(path, Restrict, cancellationToken)).CountAsync(cancellationToken);

        bool IsTheirs(Acl entry) => identities.Contains(Identity.Of(entry), StringComparer.Ordinal);

        IReadOnlyList<Acl> Restrict(IReadOnlyList<Acl> acl) =>
            WithoutEmptyEntries([.. acl.Select(entry => IsTheirs(entry) ? entry with { Permissions = entry.Permissions & kept } : entry)]);
    }

    /// <summary>Returns a subtree with its ACLs, parents first. The list is empty if the root does not exist.</summary>
    public async Task<List<WalkedZnode>> ReadTreeAsync(ZnodePath root, CancellationToken cancellationToken) =>
        await client.ExistsAsync(root, cancellationToken) is null
            ? []
            : await SubtreeWalker.WalkAsync(client, root, new() { ReadAcl = true }, cancellationToken).ToListAsync(cancellationToken);

    /// <summary>Replaces an ACL without losing a concurrent change. Returns false if the znode does not exist.</summary>
    public async Task<bool> ChangeAsync(ZnodePath path, Func<IReadOnlyList<Acl>, IReadOnlyList<Acl>> change, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                ZnodeAcl current = await client.GetAclAsync(path, cancellationToken);
                IReadOnlyList<Acl> wanted = change(current.Entries);
                if (!wanted.SequenceEqual(current.Entries))
                    await client.SetAclAsync(path, wanted, current.Stat.Aversion, cancellationToken);
                return true;
            }
            catch (VersionMismatchException)
            {
                // Apply the change to the newer ACL.
            }
            catch (ZnodeNotFoundException)
            {
                return false;
            }
        }
    }
}
