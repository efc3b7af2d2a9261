using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Locates the empty znodes that keep the ACLs of removed keys and sections.</summary>
/// <remarks>
/// They are inside the root, so every chroot finds them, the root's ACL guards them, and a recursive change or a copy includes them.
/// The directory's name is not an escaped path, so no release takes it for the history of a root.
/// </remarks>
internal static class KeptAclPaths
{
    public static ZnodePath DirectoryOf(ZnodePath root) => root / ":config-history" / "acls";

    /// <summary>The name comes from the key, because a key can return in another spelling, and therefore at another path.</summary>
    public static ZnodePath Of(ZnodePath root, string key) => DirectoryOf(root) / $"key-{Uri.EscapeDataString(key.ToUpperInvariant())}";
}
