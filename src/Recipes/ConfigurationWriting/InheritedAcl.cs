using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The ACL that an old value inherited. A rollback checks it, but restores the znode with the open ACL that it had.</summary>
/// <param name="Level">The depth of the ACL's znode relative to the configuration root, which is the same in every chroot.</param>
internal sealed record InheritedAcl(int Level, IReadOnlyList<Acl> Entries)
{
    private const string Marker = "-inherited@";

    /// <summary>The end of the name of a history znode that has a copy of this ACL.</summary>
    public string Suffix => Marker + Level.ToString(CultureInfo.InvariantCulture);

    public static InheritedAcl From(EffectiveAcl acl, ZnodePath root) => new(DepthOf(acl.Owner) - DepthOf(root), acl.Entries);

    /// <returns>Null unless the history znode has a copy of an inherited ACL.</returns>
    public static InheritedAcl? OfRecord(ZnodePath record, IReadOnlyList<Acl> acl) =>
        record.Name.Split(Marker) is [_, var text] && int.TryParse(text, CultureInfo.InvariantCulture, out int level) ? new(level, acl) : null;

    /// <summary>Whether another ACL shows the value to new readers. A grant on the same ancestor is meant to do so.</summary>
    public bool IsExposedBy(InheritedAcl current) =>
        AclLookup.AddsReaders(current.Entries, Entries) && (current.Level != Level || AclLookup.IsPublic(current.Entries));

    /// <summary>Returns the ancestor from which a znode inherited this ACL.</summary>
    public ZnodePath OwnerOf(ZnodePath znode, ZnodePath root)
    {
        while (!znode.IsRoot && DepthOf(znode) - DepthOf(root) > Level)
            znode = znode.Parent;
        return znode;
    }

    private static int DepthOf(ZnodePath path) => path.IsRoot ? 0 : path.Value.AsSpan().Count('/');
}
