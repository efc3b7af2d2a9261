using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Provides access to <see cref="CoordinationOptions.SharedServicesPath"/>, which can be outside the client's chroot.</summary>
public sealed class SharedServices
{
    /// <summary>Initializes an instance, for example for a substitute of <see cref="ICoordinationClient"/>.</summary>
    /// <param name="client">A client without a chroot.</param>
    /// <param name="path">The parent path of the shared services.</param>
    /// <param name="chroot">The application's chroot, or an empty string.</param>
    public SharedServices(ICoordinationClient client, ZnodePath path, string chroot)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(chroot);
        Client = client;
        Path = path;
        if (chroot.Length == 0 || path.IsAtOrBelow(chroot))
            PathInChroot = new PathMap(chroot).FromServer(path.Value);
    }

    /// <summary>
    /// Gets a client that uses the same session without the chroot. By default, the znodes that it creates under <see cref="Path"/> are
    /// readable by other applications. Disposing it has no effect.
    /// </summary>
    public ICoordinationClient Client { get; }

    /// <summary>Gets the parent path of the shared services, for use with <see cref="Client"/>.</summary>
    public ZnodePath Path { get; }

    /// <summary>Gets the same path relative to the chroot, or <see langword="null"/> if it is outside the chroot.</summary>
    public ZnodePath? PathInChroot { get; }

    internal CoordinationClient View => (CoordinationClient)Client;
}
