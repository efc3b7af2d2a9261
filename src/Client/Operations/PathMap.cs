using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Translates between the application's paths and the server's, which begin with the chroot.</summary>
/// <param name="chroot">The chroot without trailing slash; empty for none.</param>
internal sealed class PathMap(string chroot)
{
    /// <summary>The chroot; empty for none.</summary>
    public string Chroot { get; } = chroot;

    /// <summary>
    /// Whether a path is the root of a client with a chroot. That root appears to exist even if the server does not have it.
    /// </summary>
    /// <param name="path">The application's path.</param>
    /// <returns>True for the root of a client that has a chroot.</returns>
    public bool IsChroot(ZnodePath path) => Chroot.Length > 0 && path.IsRoot;

    /// <summary>Determines whether a path is a direct child of the chroot.</summary>
    /// <param name="path">The application's path.</param>
    /// <returns>True if creating the path fails while the chroot is missing.</returns>
    public bool IsChildOfChroot(ZnodePath path) => Chroot.Length > 0 && !path.IsRoot && path.Value.LastIndexOf('/') == 0;

    /// <summary>Returns the result of reading a path that the server does not have.</summary>
    /// <param name="path">The application's path.</param>
    /// <returns>An empty znode for the chroot, and null for every other path.</returns>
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
