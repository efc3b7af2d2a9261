using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli;

/// <summary>The client shows a missing chroot as an empty one, so every answer about a mistyped chroot would look healthy.</summary>
internal static class MissingChroot
{
    /// <summary>Only warns, because a correct chroot is missing too until the first write.</summary>
    public static async Task WarnAsync(CoordinationClient client, Output output, CancellationToken cancellationToken)
    {
        (ICoordinationClient outside, ZnodePath chroot) = client.WithoutChroot();
        if (!chroot.IsRoot && await IsMissingAsync(outside, chroot, cancellationToken))
            output.Warning($"The chroot {chroot} does not exist. Check the connection string. If it is right, the first write creates the chroot.");
    }

    public static async Task<bool> IsMissingAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return await client.ExistsAsync(path, cancellationToken) is null;
        }
        catch (AccessDeniedException)
        {
            // Only a znode that exists denies access.
            return false;
        }
    }
}
