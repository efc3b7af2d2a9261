using System.ComponentModel;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Lets a recipe find the znodes that clients with other chroots share with it.</summary>
[EditorBrowsable(EditorBrowsableState.Advanced)]
public static class ChrootExtensions
{
    /// <summary>Returns a client that uses the same session and identity without the chroot.</summary>
    /// <param name="client">A client that has connected. Until then, the result is that of a client without a chroot.</param>
    /// <returns>That client, which you must not dispose, and the chroot. Without a chroot, they are <paramref name="client"/> and the root.</returns>
    public static (ICoordinationClient Client, ZnodePath Chroot) WithoutChroot(this ICoordinationClient client)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.Session is { Chroot.Length: > 0, RootView: { } view } session && client is not CoordinationClient { IsView: true }
            ? (view, new ZnodePath(session.Chroot))
            : (client, ZnodePath.Root);
    }
}
