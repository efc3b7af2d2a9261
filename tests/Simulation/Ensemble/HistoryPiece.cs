using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Storage;

namespace Coordination.Simulation.Ensemble;

/// <summary>Sends log entries from disk to a learner, one slice at a time.</summary>
internal sealed class HistoryPiece(StorageEngine engine, Zxid after, Zxid upTo) : IPeerTransfer
{
    private const int SliceBytes = 4096;

    private readonly LogBatch _batch = new();
    private HistoryReader? _reader;

    public TransferStep Fill(FrameBuffer output, int bytes)
    {
        try
        {
            if (after >= upTo)
                return TransferStep.Done;
            _reader ??= engine.OpenHistory(after, upTo);
            _batch.Clear();
            bool more = _reader.Read(_batch, SliceBytes);
            var writer = new JuteWriter(output);
            for (int i = 0; i < _batch.Entries.Count; i++)
            {
                QuorumPacketWriter.WriteEntry(ref writer, QuorumPacketType.Proposal, _batch.Entries[i].Zxid, _batch[i]);
                QuorumPacketWriter.Write(ref writer, QuorumPacketType.Commit, _batch.Entries[i].Zxid);
            }

            writer.Flush();
            return more ? TransferStep.More : _reader.Last == upTo ? TransferStep.Done : TransferStep.Failed;
        }
        catch (StorageException)
        {
            return TransferStep.Failed;
        }
    }

    public void ReportSent(ZabPeer peer, PeerLink link) => peer.HistorySent(link, upTo);

    public void Dispose() => _reader?.Dispose();
}
