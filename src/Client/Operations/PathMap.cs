using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Translates between application paths, which are relative to the chroot, and server paths, which include it.</summary>
/// <param name="chroot">The chroot without a trailing slash, or an empty string.</param>
internal sealed class PathMap(string chroot)
{
    public string Chroot { get; } = chroot;

    /// <summary>
    /// Whether the path is the root of a client with a chroot. The client reports this root as existing even if it does not.
    /// </summary>
    public bool IsChroot(ZnodePath path) => Chroot.Length > 0 && path.IsRoot;

    public bool IsChildOfChroot(ZnodePath path) => Chroot.Length > 0 && !path.IsRoot && path.Value.LastIndexOf('/') == 0;

    /// <summary>Returns the result of reading a nonexistent path: an empty znode for the chroot, and null for any other path.</summary>
    public Znode? Missing(ZnodePath path) => IsChroot(path) ? new(path, default, default) : null;

    public string ToServer(ZnodePath path) => Chroot.Length == 0 ? path.Value : path.IsRoot ? Chroot : Chroot + path.Value;

    /// <summary>Converts a server path to the application's path. A path outside the chroot is returned unchanged.</summary>
    public ZnodePath FromServer(string path)
    {
        if (Chroot.Length == 0 || !path.StartsWith(Chroot, StringComparison.Ordinal))
            return new(path);
        if (path.Length == Chroot.Length)
            return ZnodePath.Root;

        return path[Chroot.Length] == '/' ? new(path[Chroot.Length..]) : new(path);
    }
}
