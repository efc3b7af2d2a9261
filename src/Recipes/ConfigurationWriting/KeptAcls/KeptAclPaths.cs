using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Locates the empty znodes that keep the ACLs of removed keys and sections.</summary>
/// <remarks>A directory's name is not an escaped path, so no release takes it for the history of a root.</remarks>
internal static class KeptAclPaths
{
    private const string Area = RolloutPaths.History;
    private const string Directory = "acls";
    private const string KeyPrefix = "key-";

    /// <summary>Returns the directory inside the root, and then the one beside it. A change to the root's ACL can leave both in use.</summary>
    public static ZnodePath[] DirectoriesOf(ZnodePath root) =>
        root.IsRoot ? [root / Area / Directory] : [root / Area / Directory, Beside(root)];

    public static ZnodePath Beside(ZnodePath root) => root.Parent / Area / $"{Directory}-{root.Name}";

    /// <summary>The name comes from the key, because a key can return in another spelling, and therefore at another path.</summary>
    public static string NameOf(string key) => KeyPrefix + Uri.EscapeDataString(key.ToUpperInvariant());

    /// <returns>Null if the name is not that of a kept ACL.</returns>
    public static string? KeyOf(string name) => name.StartsWith(KeyPrefix, StringComparison.Ordinal) ? Uri.UnescapeDataString(name[KeyPrefix.Length..]) : null;

    /// <summary>The child that ties a directory to the root beside it. Even a client that may not read a znode can tell whether it exists.</summary>
    public static string MarkerOf(ZnodeStat root) => Invariant($"root-{root.Czxid:x}");

    /// <summary>Whether a znode is a kept ACL or their directory.</summary>
    public static bool Contains(ZnodePath path) => path.Value.Contains($"/{Area}/{Directory}", StringComparison.Ordinal);
}
