using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Provides access to <see cref="CoordinationOptions.SharedServicesPath"/>, which can be outside the client's chroot.</summary>
public sealed class SharedServices
{
    internal SharedServices(CoordinationClient view, ZnodePath path, string chroot)
    {
        View = view;
        Path = path;
        if (chroot.Length == 0 || path.IsAtOrBelow(chroot))
            PathInChroot = new PathMap(chroot).FromServer(path.Value);
    }

    /// <summary>
    /// Gets a client that uses the same session without the chroot. By default, the znodes that it creates under <see cref="Path"/> are
    /// readable by other applications. Disposing it has no effect.
    /// </summary>
    public ICoordinationClient Client => View;

    /// <summary>Gets the parent path of the shared services, for use with <see cref="Client"/>.</summary>
    public ZnodePath Path { get; }

    /// <summary>Gets the same path relative to the chroot, or <see langword="null"/> if it is outside the chroot.</summary>
    public ZnodePath? PathInChroot { get; }

    internal CoordinationClient View { get; }
}
