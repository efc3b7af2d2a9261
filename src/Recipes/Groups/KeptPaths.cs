using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Records which of a client's <c>PersistentNode</c> objects (handles) maintains each path, so that two handles do not overwrite each
/// other's data forever. The znode's ephemeral owner cannot tell the handles apart, because they share one session. Nor can its czxid,
/// because a resumed session can own znodes that no current handle created.
/// </summary>
internal static class KeptPaths
{
    /// <summary>Reserves a path unless another handle has reserved it. Returns whether this handle has the reservation.</summary>
    public static bool TryTake(ICoordinationClient client, ZnodePath path, object handle) =>
        ReferenceEquals(PerClient<Handles>.Of(client).GetOrAdd(path, handle), handle);

    /// <summary>Releases a path for the next handle. Does nothing if this handle has not reserved it.</summary>
    public static void Release(ICoordinationClient client, ZnodePath path, object handle) =>
        PerClient<Handles>.Of(client).TryRemove(new(path, handle));

    private sealed class Handles : ConcurrentDictionary<ZnodePath, object>;
}
