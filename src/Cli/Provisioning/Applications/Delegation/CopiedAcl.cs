using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>The ACL of one znode that editors use. An ACL replaces the inherited one, so it is a copy of that, with the editors added.</summary>
/// <param name="current">Null if the znode does not exist.</param>
/// <param name="lastCopy">The entries that the tool wrote last, or null if the ACL is not a copy.</param>
internal sealed class CopiedAcl(IReadOnlyList<Acl>? current, IReadOnlyList<Acl> inherited, Acl[] editors, string[]? lastCopy)
{
    public bool Exists => current is not null;

    /// <summary>Whether the znode gets the grants of its ancestors. An ACL that an operator has chosen gets only the editors.</summary>
    public bool Follows => current is null || IsCopy(current);

    public IReadOnlyList<Acl> Wanted => Update(current ?? Acl.Open);

    /// <summary>The record to store before the update, with which the next command can finish an interrupted one.</summary>
    public string[]? RecordBefore => current is null || AclTree.IsOpen(current) || !Follows ? RecordAfter : lastCopy;

    public string[]? RecordAfter => Follows ? Entries(Copy) : null;

    private IReadOnlyList<Acl> Copy => editors is [] ? Acl.Open : AclEditor.Merge([.. inherited, .. editors]);

    public static async Task<CopiedAcl> ReadAsync(Administration admin, ZnodePath path, Acl[] editors, string[]? lastCopy, CancellationToken cancellationToken)
    {
        var tree = new AclTree(admin.Client);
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
        && !Entries(acl).Except([.. lastCopy, .. Entries(inherited), .. Entries(Copy)]).Any()
        && !lastCopy.Except(Entries(acl)).Intersect(Entries(inherited)).Any());
}
