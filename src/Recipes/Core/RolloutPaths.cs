using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Locates the znodes that store the status reports and the history of a configuration root. They are directly under the client's chroot,
/// so they are outside every configuration root except <c>/</c>.
/// </summary>
internal static class RolloutPaths
{
    /// <summary>
    /// The name of the znode that holds the status reports. It starts with the configuration key delimiter, as the history znode's name
    /// does, so it is unlikely to collide with a real key.
    /// </summary>
    public const string Status = ":config-status";

    /// <summary>The name of the znode that holds the history. It is separate from the reports because it needs a different ACL.</summary>
    public const string History = ":config-history";

    /// <summary>Returns the directory that this client uses for a root, such as <c>/:config-status/%2Fconfig</c>.</summary>
    /// <param name="area"><see cref="Status"/> or <see cref="History"/>.</param>
    public static ZnodePath Of(string area, ZnodePath root) => Under(ZnodePath.Root, area, root);

    /// <summary>
    /// Lists every path where a root's reports or history could be stored. Clients store them under their own chroot, which can be the
    /// configuration root or any of its ancestors. The path that this client uses comes last.
    /// </summary>
    /// <param name="area"><see cref="Status"/> or <see cref="History"/>.</param>
    public static IEnumerable<ZnodePath> AllOf(string area, ZnodePath root)
    {
        for (ZnodePath chroot = root; !chroot.IsRoot; chroot = chroot.Parent)
            yield return Under(chroot, area, root);
        yield return Of(area, root);
    }

    /// <summary>Whether a znode is at or under the status znode or the history znode. Such znodes are never configuration.</summary>
    public static bool IsReserved(ZnodePath path) =>
        path.Value.Contains("/:config-", StringComparison.Ordinal) && path.Value.Split('/').Any(static name => name is Status or History);

    /// <summary>
    /// Returns the znode to read again after a change, which is normally the changed znode itself. For the status or history znode, it is
    /// the parent, whose stat changes when a child is created or deleted. For a descendant of those two znodes, it is null.
    /// </summary>
    public static ZnodePath? AffectedBy(ZnodePath changed) =>
        !IsReserved(changed) ? changed : IsReserved(changed.Parent) ? default(ZnodePath?) : changed.Parent;

    /// <summary>Returns a path as a client with the given chroot sees it.</summary>
    public static ZnodePath Relative(ZnodePath path, ZnodePath chroot) =>
        chroot.IsRoot ? path : path == chroot ? ZnodePath.Root : new(path.Value[chroot.Value.Length..]);

    private static ZnodePath Under(ZnodePath chroot, string area, ZnodePath root) =>
        chroot / area / Uri.EscapeDataString(Relative(root, chroot).Value);
}
