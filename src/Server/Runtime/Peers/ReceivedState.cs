using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Storage;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Peers;

/// <summary>Writes a tree received from the leader to a snapshot file. No other thread may use the tree meanwhile.</summary>
internal sealed class ReceivedState(RecoveredState state) : IReceivedSnapshot
{
    private const int SliceBytes = 256 << 10;

    /// <inheritdoc/>
    public void Apply(ReadOnlySpan<byte> entry) => state.Replay(entry);

    /// <inheritdoc/>
    public void WriteTo(SnapshotFileWriter file)
    {
        if (file.Last != state.LastZxid)
            throw new InvalidOperationException($"The state at {state.LastZxid} does not match the snapshot of {file.Last}.");

        TreeSnapshot snapshot = state.Tree.BeginSnapshot(
            state.LastZxid,
            Array.ConvertAll(state.Sessions.Ordered(), static session => new PersistedSession(session.Id, session.TimeoutMilliseconds)));
        using FrameBuffer buffer = new();
        bool more;
        do
        {
            buffer.Clear();
            more = snapshot.WriteSlice(buffer, SliceBytes);
            file.Append(buffer.WrittenSpan);
        }
        while (more);
        file.Complete(snapshot.Zxid, (long)snapshot.Digest);
    }
}
