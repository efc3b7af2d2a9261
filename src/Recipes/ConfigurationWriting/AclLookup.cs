using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Finds the current ACL of each znode in a plan, or the ACL that a new znode will get.</summary>
internal sealed class AclLookup(AclTree tree, KeptAcls kept, ConfigurationPlan plan)
{
    private readonly HashSet<ZnodePath> _undecided = [.. plan.Steps.Where(static step => step.Type == OpCode.Create).Select(static step => step.Path)];

    /// <summary>The ACL that a new root takes from outside the source, or null for the client's default.</summary>
    public IReadOnlyList<Acl>? AboveRoot { get; set; }

    /// <summary>
    /// Returns an ACL for use in a create, or throws if its password hashes are masked. The server masks them for a client without the
    /// admin permission.
    /// </summary>
    public static IReadOnlyList<Acl>? RequireComplete(IReadOnlyList<Acl>? acl, ZnodePath path) =>
        acl is not null && AclTree.IsMasked(acl)
            ? throw new CoordinationException(ErrorCode.NoAuth, $"You need the admin permission to copy the digest ACL for {path}.", path)
            : acl;

    public static bool IsPublic(IReadOnlyList<Acl> acl) => ReadersOf(acl).Any(static reader => reader.Scheme == "world");

    /// <summary>Whether an ACL grants read permission to an identity that an earlier ACL did not.</summary>
    public static bool AddsReaders(IReadOnlyList<Acl> acl, IReadOnlyList<Acl> earlier) =>
        !IsPublic(earlier) && ReadersOf(acl).Except(ReadersOf(earlier)).Any();

    /// <summary>Works like <see cref="AddsReaders"/>, but compares only the user names if the server has masked the digests.</summary>
    public static bool Exposes(IReadOnlyList<Acl> acl, IReadOnlyList<Acl> protection)
    {
        static Acl Masked(Acl entry) => entry.Scheme == "digest" ? entry with { Id = $"{entry.Id?.Split(':')[0]}:x" } : entry;

        return AclTree.IsMasked(acl) || AclTree.IsMasked(protection)
            ? AddsReaders([.. acl.Select(Masked)], [.. protection.Select(Masked)])
            : AddsReaders(acl, protection);
    }

    /// <summary>Whether a znode has a reader that another does not. The servers are asked only if inheritance decides that.</summary>
    public static async Task<bool> ExposesAsync(AclTree tree, ZnodePath znode, ZnodePath protection, CancellationToken cancellationToken)
    {
        bool ifStored = Exposes(
            await tree.GetStoredAsync(znode, cancellationToken) ?? Acl.Open, await tree.GetStoredAsync(protection, cancellationToken) ?? Acl.Open);
        bool ifInherited = Exposes(
            (await tree.GetEffectiveAsync(znode, cancellationToken)).Entries, (await tree.GetEffectiveAsync(protection, cancellationToken)).Entries);
        return ifStored != ifInherited && await tree.ServerLacksInheritanceAsync(cancellationToken) ? ifStored : ifInherited;
    }

    /// <summary>Returns a znode's ACL. A new key has the readers of its section.</summary>
    /// <returns>Null for the client's default.</returns>
    public async Task<IReadOnlyList<Acl>?> GetAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        // ACLs are inherited from as far up as the source's root. With the Spring Cloud layout, the plan's root is a child of that root,
        // such as /config/orders, and must inherit its ACL when it is first created.
        if (!path.IsAtOrBelow(plan.Before.Source.Root))
            return AboveRoot;

        if (!path.IsRoot && _undecided.Remove(path))
            tree.Assume(path, await FindEarlierAsync(path, cancellationToken) ?? await ForChildAsync(path.Parent, cancellationToken));

        IReadOnlyList<Acl>? acl = await tree.GetStoredAsync(path, cancellationToken);
        return acl is [] ? throw ConfigurationTransaction.Failure(ErrorCode.NoAuth, path) : acl;
    }

    private static IEnumerable<(string? Scheme, string? Id)> ReadersOf(IReadOnlyList<Acl> acl) =>
        acl.Where(static entry => entry.Permissions.HasFlag(Permissions.Read)).Select(static entry => (entry.Scheme, entry.Id));

    /// <summary>Returns the ACL that a znode had when it was deleted, unless that would show a restored value to new readers.</summary>
    private async Task<IReadOnlyList<Acl>?> FindEarlierAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        IReadOnlyList<Acl>? restored = plan.Contents.GetValueOrDefault(path)?.Acl;
        IReadOnlyList<Acl>? last = (await kept.FindAsync(kept.TargetOf(path), cancellationToken))?.Entries;
        if (last is null)
            return restored;
        if (restored is null)
            return await NarrowToSectionAsync(last, path.Parent, cancellationToken);
        return Exposes(last, restored) ? restored : last;
    }

    /// <summary>Drops the additional readers of a kept ACL if its section is now stricter. A recursive change of the section misses that ACL.</summary>
    private async Task<IReadOnlyList<Acl>> NarrowToSectionAsync(IReadOnlyList<Acl> acl, ZnodePath parent, CancellationToken cancellationToken)
    {
        EffectiveAcl section = await tree.GetEffectiveAsync(parent, cancellationToken);
        bool isStricter = Exposes(acl, section.Entries) && !Exposes(section.Entries, acl);
        if (!isStricter || plan.Before.Root.IsAtOrBelow(section.Owner))
            return acl;

        return [.. acl.Where(entry => !Exposes([entry], section.Entries))];
    }

    private async Task<IReadOnlyList<Acl>?> ForChildAsync(ZnodePath parent, CancellationToken cancellationToken)
    {
        IReadOnlyList<Acl>? acl = await GetAsync(parent, cancellationToken);
        if (acl is null)
            return null;
        if (!AclTree.IsOpen(acl))
            return await ParentAcl.ForChildAsync(tree, acl, cancellationToken);

        EffectiveAcl above = await tree.GetEffectiveAsync(parent, cancellationToken);
        bool isInProtectedSection = !above.IsPublic && !plan.Before.Root.IsAtOrBelow(above.Owner);
        return isInProtectedSection && await tree.ServerLacksInheritanceAsync(cancellationToken) ? above.Entries : acl;
    }
}
