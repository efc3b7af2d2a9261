using Coordination.Protocol;

namespace Coordination.Server.Consensus;

/// <summary>A member's history and epochs, and the disk commands that change them.</summary>
internal sealed class PeerLog
{
    private readonly ZabOutbox _outbox;
    private int _pendingRewrites;

    public PeerLog(ZabOptions options, ZabStart start, Zxid agreed, ZabOutbox outbox)
    {
        _outbox = outbox;
        Epochs = new Epochs(start.AcceptedEpoch, start.CurrentEpoch, outbox);
        History = new History(start.Last, options.MaxHistoryBytes, agreed);
        if (start.Recent is { } recent)
        {
            History.Recover(recent.Before, recent.Batches);
            recent.Release();
        }
    }

    public History History { get; }

    public Epochs Epochs { get; }

    /// <summary>Whether no log write, epoch save, log truncation or snapshot installation is in flight.</summary>
    public bool IsDiskIdle => _pendingRewrites == 0 && !Epochs.IsSaving && History.Persisted == History.Last;

    public void Append(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        _outbox.Log.Add(zxid, entry);
        History.Append(zxid, entry);
    }

    public void RequestTruncation(Zxid last) => RequestRewrite(DiskCommandKind.Truncate, last, entries: null);

    /// <summary>Queues a disk command that replaces the tree and the log with the received snapshot plus later entries.</summary>
    public void RequestInstallation(Zxid last, LogBatch entries) => RequestRewrite(DiskCommandKind.InstallSnapshot, last, entries);

    /// <summary>Records that a log truncation or a snapshot installation has ended.</summary>
    public void CompleteRewrite()
    {
        InvariantException.Require(_pendingRewrites > 0, "The disk confirmed a truncation or installation that was not requested.");
        _pendingRewrites--;
    }

    private void RequestRewrite(DiskCommandKind kind, Zxid last, LogBatch? entries)
    {
        InvariantException.Require(last >= History.Agreed, "A truncation or snapshot would discard committed entries.");
        _pendingRewrites++;
        _outbox.Disk.Add(new DiskCommand(kind, _outbox.Log.Entries.Count, last, Entries: entries));
    }
}
