using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>The znodes under an application's root that have their own ACL, so that a grant on the root does not reach them.</summary>
internal sealed class OwnAcls(IEnumerable<WalkedZnode> tree)
{
    private const string Remedy =
        "to each ACL: list its entries with 'coordination acl PATH', and pass them and the new one to 'coordination acl set PATH'.";

    private readonly WalkedZnode[] _znodes =
        [.. tree.Where(static znode => znode is { Depth: > 0, IsEphemeral: false } && !AclTree.IsOpen(znode.Acl) && !IsRecord(znode.Path))];

    /// <summary>Returns a warning if an identity lacks a permission that one of the others has, or null.</summary>
    public string? DescribeAdded(string identity, IReadOnlyList<string> others) => Find(others, [identity]) is { } znodes
        ? $"{Identity.Describe(identity)} has less access than the application's other identities to {znodes}. Before you deploy it, add it {Remedy}"
        : null;

    /// <summary>Returns a warning if only the removed identities have a permission, or null.</summary>
    public string? DescribeRemoved(IReadOnlyList<string> removed, IReadOnlyList<string> remaining) => Find(removed, remaining) is { } znodes
        ? $"The application loses access to {znodes}, because no remaining identity has the same permissions there. Add one {Remedy}"
        : null;

    /// <summary>Returns a warning if an identity may not read every key of a configuration root, or null.</summary>
    public string? DescribeHidden(string identity)
    {
        string[] paths =
        [
            .. from znode in _znodes
               where !RolloutPaths.IsReserved(znode.Path) && !GrantedTo([identity], znode.Acl).HasFlag(Permissions.Read)
               select znode.Path.Value,
        ];
        return paths is [] ? null : $"The 'config' commands need the whole root, but {identity} may not read {ZnodeOptions.Some(paths)}. "
            + $"An editor can delete such a key, and create it again without its ACL. Move secrets to another root, or add the identity {Remedy}";
    }

    /// <summary>Returns the keys that none of the identities may read. It skips an ACL that may admit them by a login or an address.</summary>
    public string[] FindUnreadable(IReadOnlyList<string> identities) =>
    [
        .. from znode in _znodes
           where !RolloutPaths.IsReserved(znode.Path) && !GrantedTo(identities, znode.Acl).HasFlag(Permissions.Read)
           where znode.Acl.All(static entry => AclEditor.IsWorld(entry) || Identity.IsCertificate(Identity.Of(entry)))
           select znode.Path.Value,
    ];

    /// <summary>An application does not need its old values and reports. It needs a kept ACL, which the next value of that key gets.</summary>
    private static bool IsRecord(ZnodePath path) => RolloutPaths.IsReserved(path) && !KeptAclPaths.Contains(path);

    private static Permissions GrantedTo(IReadOnlyList<string> identities, IReadOnlyList<Acl> acl) => acl
        .Where(entry => AclEditor.IsWorld(entry) || identities.Contains(Identity.Of(entry), StringComparer.Ordinal))
        .Aggregate(Permissions.None, static (all, entry) => all | entry.Permissions);

    private string? Find(IReadOnlyList<string> holders, IReadOnlyList<string> successors)
    {
        string[] paths =
        [
            .. from znode in _znodes
               where (GrantedTo(holders, znode.Acl) & ~GrantedTo(successors, znode.Acl)) != Permissions.None
               select znode.Path.Value,
        ];
        return paths is [] ? null : $"{Formats.Count(paths.Length, "znode")} with {(paths.Length == 1 ? "its" : "their")} own ACL ({ZnodeOptions.Some(paths)})";
    }
}
