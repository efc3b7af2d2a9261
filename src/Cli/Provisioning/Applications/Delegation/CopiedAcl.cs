using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>What the tool has written to a znode's ACL.</summary>
/// <param name="Inherited">The entries that are not those of editors.</param>
internal sealed record AclCopy(string[] Entries, string[] Inherited);

/// <summary>The ACL of one znode that editors use. An ACL replaces the inherited one, so it is a copy of that, with the editors added.</summary>
/// <param name="current">Null if the znode does not exist.</param>
/// <param name="lastCopy">The entries that the tool wrote last, or null if the ACL is not a copy.</param>
internal sealed class CopiedAcl(IReadOnlyList<Acl>? current, IReadOnlyList<Acl> inherited, Acl[] editors, AclCopy? lastCopy)
{
    public bool Exists => current is not null;

    /// <summary>Whether the znode gets the grants of its ancestors. An ACL that an operator has chosen gets only the editors.</summary>
    public bool Follows => current is null || IsCopy(current);

    public IReadOnlyList<Acl> Wanted => Update(current ?? Acl.Open);

    /// <summary>The identities whose permissions an update would change.</summary>
    public string[] Outdated => current is null ? [] : [.. current.Except(Wanted).Concat(Wanted.Except(current)).Select(Identity.Of).Distinct(StringComparer.Ordinal)];

    /// <summary>The record to store before the update, with which the next command can finish an interrupted one.</summary>
    public AclCopy? RecordBefore => current is null || AclTree.IsOpen(current) || !Follows ? RecordAfter : lastCopy;

    public AclCopy? RecordAfter => Follows ? new(Entries(Copy), Entries(Copy.Intersect(inherited))) : null;

    private IReadOnlyList<Acl> Copy => editors is [] ? Acl.Open : AclEditor.Merge([.. inherited, .. editors]);

    public static async Task<CopiedAcl> ReadAsync(ICoordinationClient client, ZnodePath path, Acl[] editors, AclCopy? lastCopy, CancellationToken cancellationToken)
    {
        var tree = new AclTree(client);
        return new(await tree.GetStoredAsync(path, cancellationToken), (await tree.FindAsync(path.Parent, cancellationToken)).Entries, editors, lastCopy);
    }

    /// <summary>Returns the new ACL of the znode.</summary>
    public IReadOnlyList<Acl> Update(IReadOnlyList<Acl> acl) => IsCopy(acl) ? Copy : AclEditor.Merge([.. acl, .. editors]);

    /// <summary>Returns the new ACL of an old value of the znode. One that had other readers than the znode has now stays as it is.</summary>
    public IReadOnlyList<Acl> UpdateOldValue(IReadOnlyList<Acl> acl) =>
        (Follows ? IsCopy(acl) : acl.Except(editors).ToHashSet().SetEquals(current!.Except(editors))) ? Update(acl) : acl;

    private static string[] Entries(IEnumerable<Acl> acl) => [.. acl.Select(static entry => Invariant($"{(int)entry.Permissions} {Identity.Of(entry)}"))];

    /// <summary>A revocation removes an entry from every ACL, so only the loss of one that is still inherited shows an operator's choice.</summary>
    private bool IsCopy(IReadOnlyList<Acl> acl) => AclTree.IsOpen(acl) || (lastCopy is not null
        && !Entries(acl).Except([.. lastCopy.Entries, .. Entries(inherited), .. Entries(Copy)]).Any()
        && !lastCopy.Inherited.Except(Entries(acl)).Intersect(Entries(inherited)).Any());
}
