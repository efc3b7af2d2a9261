using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Diagnostics;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Peers;

/// <summary>
/// Sends log history to a learner. A thread reads ahead into a few buffers, and the event loop copies them to the learner's link.
/// </summary>
internal sealed class HistoryTransfer : IPeerTransfer
{
    private const int Buffers = 4;
    private const int BufferBytes = 64 << 10;

    private readonly object _gate = new();
    private readonly Queue<FrameBuffer> _free = new();
    private readonly Queue<FrameBuffer> _full = new();
    private readonly IMemberStore _store;
    private readonly Zxid _after;
    private readonly Zxid _upTo;
    private readonly Action _more;
    private readonly ServerLog _log;
    private readonly Thread _thread;
    private FrameBuffer _filling = new(BufferBytes);
    private Zxid _last;
    private bool _hasAll;
    private bool _hasFailed;
    private bool _hasEnded;

    /// <summary>Starts reading the log entries after <paramref name="after"/>, through <paramref name="upTo"/>.</summary>
    /// <param name="more">Runs on the reading thread when a buffer is ready.</param>
    public HistoryTransfer(IMemberStore store, Zxid after, Zxid upTo, Action more, ServerLog log)
    {
        _store = store;
        _after = _last = after;
        _upTo = upTo;
        _more = more;
        _log = log;
        for (int i = 1; i < Buffers; i++)
            _free.Enqueue(new FrameBuffer(BufferBytes));
        _thread = new Thread(Run) { IsBackground = true, Name = "Coordination history" };
        _thread.Start();
    }

    /// <inheritdoc/>
    public TransferStep Fill(FrameBuffer output, int bytes)
    {
        FrameBuffer? buffer;
        lock (_gate)
        {
            if (_hasFailed)
                return TransferStep.Failed;
            if (!_full.TryDequeue(out buffer))
                return _hasAll ? TransferStep.Done : TransferStep.Waiting;
        }

        buffer.WrittenSpan.CopyTo(output.GetSpan(buffer.Length));
        output.Advance(buffer.Length);
        buffer.Clear();
        lock (_gate)
        {
            _free.Enqueue(buffer);
            Monitor.Pulse(_gate);
            return _hasAll && _full.Count == 0 ? TransferStep.Done : TransferStep.More;
        }
    }

    /// <inheritdoc/>
    public void ReportSent(ZabPeer peer, PeerLink link) => peer.HistorySent(link, _upTo);

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            _hasEnded = true;
            Monitor.Pulse(_gate);
        }
    }

    private void Run()
    {
        bool isComplete = false;
        try
        {
            _store.ReadHistory(_after, _upTo, Take);
            isComplete = _last == _upTo;
            if (!isComplete && !HasEnded())
                _log.HistoryUnreadable($"the log ends at {_last}, but transactions up to {_upTo} are needed");
            Publish();
        }
        catch (StorageException e)
        {
            _log.HistoryUnreadable(e.Message);
        }

        lock (_gate)
        {
            _hasAll = isComplete;
            _hasFailed = !isComplete;
        }

        _more();
    }

    private bool Take(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        var writer = new JuteWriter(_filling);
        QuorumPacketWriter.WriteEntry(ref writer, QuorumPacketType.Proposal, zxid, entry);
        QuorumPacketWriter.Write(ref writer, QuorumPacketType.Commit, zxid);
        writer.Flush();
        _last = zxid;
        return _filling.Length < BufferBytes || Publish();
    }

    /// <summary>Queues the current buffer and waits for a free one.</summary>
    /// <returns>False if the transfer was abandoned.</returns>
    private bool Publish()
    {
        lock (_gate)
        {
            if (_filling.Length > 0)
                _full.Enqueue(_filling);
        }

        _more();
        lock (_gate)
        {
            while (_free.Count == 0 && !_hasEnded)
                Monitor.Wait(_gate);
            if (_hasEnded)
                return false;

            _filling = _free.Dequeue();
            return true;
        }
    }

    private bool HasEnded()
    {
        lock (_gate)
            return _hasEnded;
    }
}
