using Coordination.Server.Replication;
using Coordination.Server.Watches;

namespace Coordination.Server.Runtime;

/// <summary>
/// Limits the old values that a snapshot keeps for changed znodes. A second copy of the whole tree fits beside the buffers, but not beside
/// the clients' whole share as well.
/// </summary>
internal static class SnapshotMemory
{
    /// <summary>The garbage collector fails to allocate about this much of a full heap.</summary>
    private const long CollectorBytes = 8 << 20;

    /// <summary>Ends a snapshot whose old values no longer fit. Call it after each event loop iteration.</summary>
    public static void Enforce(Replica replica)
    {
        long treeLimit = replica.Statistics.TreeLimit.OwnBytes;
        if (replica.State.Tree.Snapshot is not { } snapshot || treeLimit == long.MaxValue)
            return;

        WatchTable watches = replica.State.Watches!;
        long unusedByTree = Math.Max(0, treeLimit - replica.Statistics.TreeBytes);
        long unusedByClients = Math.Max(0, watches.Limits.Bytes - watches.Bytes - watches.ConnectionBytes);
        if (snapshot.ImageBytes - GuaranteedBytes(treeLimit) - unusedByTree > unusedByClients)
            snapshot.Overflow();
    }

    /// <summary>The old values that fit beside a full tree, the clients' whole share and full buffers.</summary>
    public static long GuaranteedBytes(long treeLimit) => Math.Max((treeLimit / 3) - CollectorBytes, treeLimit / 8);
}
