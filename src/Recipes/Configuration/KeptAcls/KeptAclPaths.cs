using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Locates the empty znodes that keep the ACLs of removed keys and sections.</summary>
/// <remarks>A directory's name is not an escaped path, so no release takes it for the history of a root.</remarks>
internal static class KeptAclPaths
{
    private const string Area = ":config-history";
    private const string Directory = "acls";

    /// <summary>Returns the directory inside the root, and then the one beside it. A change to the root's ACL can leave both in use.</summary>
    public static ZnodePath[] DirectoriesOf(ZnodePath root) =>
        root.IsRoot ? [root / Area / Directory] : [root / Area / Directory, root.Parent / Area / $"{Directory}-{root.Name}"];

    /// <summary>The name comes from the key, because a key can return in another spelling, and therefore at another path.</summary>
    public static string NameOf(string key) => $"key-{Uri.EscapeDataString(key.ToUpperInvariant())}";

    /// <summary>Whether a znode is a kept ACL or their directory.</summary>
    public static bool Contains(ZnodePath path) => path.Value.Contains($"/{Area}/{Directory}", StringComparison.Ordinal);
}
