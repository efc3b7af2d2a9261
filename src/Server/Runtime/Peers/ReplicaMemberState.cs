using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Peers;

internal sealed class ReplicaMemberState(Replica replica, SnapshotPipeline snapshots) : IMemberState
{
    /// <inheritdoc/>
    public Zxid LastProcessed => replica.LastProcessed;

    /// <inheritdoc/>
    public TreeSnapshot? TryBeginSnapshot() => replica.State.Tree.HasSnapshot ? null : replica.BeginSnapshot();

    /// <inheritdoc/>
    public void SuspendSnapshots() => snapshots.Suspend();

    /// <inheritdoc/>
    public void AllowSnapshots() => snapshots.Allow();

    /// <inheritdoc/>
    public void DisconnectClients() => replica.DisconnectForNewState();

    /// <inheritdoc/>
    public void Replace(RecoveredState state) => replica.ReplaceState(state);
}
