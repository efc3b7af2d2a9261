using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Peers;

/// <summary>Sends a consistent snapshot of the tree to a learner. It waits while another snapshot is in progress.</summary>
internal sealed class SnapshotTransfer(IMemberState state) : IPeerTransfer
{
    private TreeSnapshot? _snapshot;

    /// <summary>Whether this transfer has begun its snapshot. The tree allows only one snapshot at a time.</summary>
    public bool HasImage => _snapshot is not null;

    /// <inheritdoc/>
    public TransferStep Fill(FrameBuffer output, int bytes)
    {
        if (_snapshot is null)
        {
            _snapshot = state.TryBeginSnapshot();
            if (_snapshot is null)
                return TransferStep.Waiting;

            var packet = new JuteWriter(output);
            QuorumPacketWriter.Write(ref packet, QuorumPacketType.Snapshot, _snapshot.Zxid);
            packet.Flush();
        }

        if (_snapshot.HasOverflowed)
            return TransferStep.Overflowed;
        if (_snapshot.WriteSlice(output, bytes))
            return TransferStep.More;

        var writer = new JuteWriter(output);
        SnapshotStreamScanner.WriteSignature(ref writer);
        writer.Flush();
        return TransferStep.Done;
    }

    /// <inheritdoc/>
    public void ReportSent(ZabPeer peer, PeerLink link) => peer.SnapshotSent(link, _snapshot!.Zxid);

    /// <inheritdoc/>
    public void Dispose() => _snapshot?.Abandon();
}
