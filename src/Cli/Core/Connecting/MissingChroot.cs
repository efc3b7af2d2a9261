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
        try
        {
            if (!chroot.IsRoot && await outside.ExistsAsync(chroot, cancellationToken) is null)
                output.Warning($"The chroot {chroot} does not exist. Check the connection string. If it is right, the first write creates the chroot.");
        }
        catch (AccessDeniedException)
        {
            // Only a znode that exists denies access.
        }
    }
}
