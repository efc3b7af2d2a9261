using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tree;

namespace Coordination.Simulation.Ensemble;

/// <content>Executes the effects of a loop iteration.</content>
internal sealed partial class SimulatedServer
{
    /// <summary>How long an inline fsync can block the loop before another thread takes over, in microseconds.</summary>
    private const long LongestInPlace = 2 * LogPipeline.LookInterval * 1000;

    private readonly DiskQueue _orders;
    private PeerEnd? _received;
    private int _connecting;
    private bool _isBarred;
    private SnapshotOnItsWay? _snapshot;

    /// <summary>Completes the disk's running batch. A disk error stops the server.</summary>
    public void DiskDone(long number)
    {
        try
        {
            _orders.Done(number);
        }
        catch (DiskException failed)
        {
            DiskFailed(failed);
        }
        catch (StorageException) when (Condition.IsDamaged)
        {
            _world.Probes.Hit("stopped-by-damage");
            _orders.Clear();
            _world.Faults.Stop(this, isPower: false);
            Start();
        }
    }

    /// <summary>Reports a completed disk job to the replica.</summary>
    public void DiskDid(DiskJob job)
    {
        Replica replica = Begin();
        ZabPeer peer = replica.Ensemble!;
        switch (job)
        {
            case { Entries: { } entries }:
                replica.LogPersisted(entries.Entries[^1].Zxid);
                entries.Bytes.Dispose();
                break;
            case { Order.Kind: DiskOrderKind.SaveEpochs }:
                peer.EpochsSaved(job.Order.AcceptedEpoch, job.Order.CurrentEpoch);
                break;
            case { Order.IsAnswered: false }:
                break;
            case { Order.Kind: DiskOrderKind.Truncate }:
                AllowSnapshots();
                if (job.Rebuilt is { } rebuilt)
                    Replace(rebuilt);
                if (job.IsDone)
                    peer.Truncated(job.Order.Zxid);
                else
                    peer.TruncationFailed();
                break;
            default:
                AllowSnapshots();
                RegainVote();
                Replace(job.Received!);
                peer.SnapshotInstalled(job.Order.Zxid);
                break;
        }

        End();
    }

    /// <summary>Replaces the tree. The new tree is not known to be committed yet.</summary>
    public void Replace(RecoveredState state)
    {
        Record.Applied = -1;
        Replica!.ReplaceState(state);
    }

    public void BeginSnapshot()
    {
        // Never snapshot a tree whose data may be lost: the next start would trust that snapshot.
        if (_isBarred || HasLostData || Condition.IsStranger || _snapshot is not null || Replica!.State.Tree.HasSnapshot)
            return;

        TreeSnapshot snapshot = Replica.BeginSnapshot();
        _snapshot = new SnapshotOnItsWay(snapshot, Store!.Engine.BeginSnapshot(snapshot.Zxid));
        Later(_world.Plan.SyncLatency, ContinueSnapshot);
    }

    /// <inheritdoc/>
    public void BarSnapshots()
    {
        _isBarred = true;
        _snapshot?.Abandon();
        _snapshot = null;
    }

    /// <inheritdoc/>
    public void AllowSnapshots() => _isBarred = false;

    private void ContinueSnapshot()
    {
        try
        {
            if (_snapshot is not { } snapshot)
                return;
            if (snapshot.Continue())
            {
                Later(_world.Plan.SyncLatency, ContinueSnapshot);
                return;
            }

            _snapshot = null;
            _world.Probes.Hit("snapshot-written");
            if (Store!.Engine.Purge().Count > 0)
                _world.Probes.Hit("files-purged");
        }
        catch (DiskException failed)
        {
            DiskFailed(failed);
        }
    }

    /// <summary>Stops the server after a disk error. The machine reboots too, because its page cache can no longer be trusted.</summary>
    private void DiskFailed(DiskException failed)
    {
        if (!_world.Faults.MayFail(this))
            throw new ViolationException("disk", $"{this}: {failed.Message}", failed);
        _world.Probes.Hit("stopped-by-its-disk");
        _orders.Clear();
        _world.Faults.Stop(this, isPower: true);
    }

    /// <summary>Whether the loop may fsync inline: no other input is waiting, and the disk is usually fast.</summary>
    private bool MaySyncInPlace => _world.Plan.SyncInPlace && Waiting == 0 && _orders.IsQuiet
        && _world.Plan.SyncLatency * TimeSpan.TicksPerMicrosecond <= LogPipeline.SlowForInPlace;

    private void CarryOut(Replica replica)
    {
        ZabOutbox outbox = replica.Ensemble!.Outbox;
        bool inPlace = outbox.Log.Entries.Count > 0 && outbox.Disk.Count == 0 && MaySyncInPlace;
        if (outbox.Trace.Exists(static trace => trace.Kind == PeerTraceKind.Established))
            _world.Rules.Established(this);
        _world.Rules.Submitted(this, outbox);
        Submit(outbox);
        RecordCommits(replica.Ensemble.Guard.Record);
        foreach (PeerTrace trace in outbox.Trace)
        {
            Note(trace.Kind.ToString(), trace.Sid, trace.Detail);
            if (_world.Faults.IsOver && trace is { Kind: PeerTraceKind.RoleChanged, Sid: -1 })
                Record.Searches++;
        }

        foreach (TraceEvent trace in replica.Outbox.Trace)
            Note(trace.Kind.ToString(), trace.Id, trace.Detail);
        foreach (PeerLink link in outbox.Dirty)
            Flush((PeerEnd)link.Owner!);
        foreach (TransferOrder order in outbox.Transfers)
            BeginTransfer(order);
        foreach (NetworkOrder order in outbox.Network)
            CarryOut(order);
        FlushClients(replica);
        outbox.Clear();
        replica.Outbox.Clear();
        if (inPlace)
            StandStill();
    }

    /// <summary>Pauses the server during an inline fsync. If the fsync takes too long, the server resumes without it.</summary>
    private void StandStill()
    {
        long limit = _world.Now + LongestInPlace;
        if (_orders.BusyUntil > limit)
            _world.Probes.Hit("left-a-hanging-sync");
        Pause(Math.Min(_orders.BusyUntil, limit));
    }

    private void Note(string kind, long id, string detail)
    {
        _world.Trace.Add(_world.Now, Sid, kind, id, 0, detail);
        _world.Probes.Hit(kind);
    }

    private void Submit(ZabOutbox outbox)
    {
        int done = 0;
        foreach (DiskOrder order in outbox.Disk)
        {
            SubmitEntries(outbox.Log, done, order.AfterEntries);
            done = order.AfterEntries;
            if (order.Kind is DiskOrderKind.Truncate or DiskOrderKind.InstallSnapshot)
                BarSnapshots();
            _orders.Submit(new DiskJob
            {
                Order = order,
                MustRebuild = order.Kind == DiskOrderKind.Truncate && order.Zxid < Replica!.LastProcessed,
                Received = order.Kind == DiskOrderKind.InstallSnapshot ? TakeReceived() : null,
            });
        }

        SubmitEntries(outbox.Log, done, outbox.Log.Entries.Count);
    }

    private void SubmitEntries(LogBatch log, int from, int to)
    {
        if (from == to)
            return;

        LogBatch batch = new();
        for (int i = from; i < to; i++)
            batch.Add(log.Entries[i].Zxid, log[i]);
        _orders.Submit(new DiskJob { Entries = batch });
    }

    private RecoveredState TakeReceived()
    {
        RecoveredState state = _received?.Reception?.TakeState()
            ?? throw new ViolationException("host", "a snapshot is to be installed that was not received");
        _received = null;
        return state;
    }

    private void BeginTransfer(TransferOrder order)
    {
        var end = (PeerEnd)order.Link.Owner!;
        switch (order.Kind)
        {
            case TransferKind.LocateHistory:
                _world.Probes.Hit("history-looked-for");
                Later(_world.Plan.SyncLatency, () => Turn(replica => replica.Ensemble!.HistoryLocated(order.Link, Locate(order))));
                break;
            case TransferKind.SendHistory or TransferKind.SendSnapshot when !end.IsOver:
                _world.Probes.Hit(order.Kind.ToString());
                end.Transfer = order.Kind == TransferKind.SendSnapshot
                    ? new SnapshotTransfer(this)
                    : new HistoryPiece(Store!.Engine, order.After, order.UpTo);
                Later(10, () => Continue(end));
                break;
            case TransferKind.DiscardSnapshot:
                end.Reception = null;
                if (ReferenceEquals(_received, end))
                    _received = null;
                break;
            default:
                break;
        }
    }

    private Zxid? Locate(in TransferOrder order)
    {
        try
        {
            return Store!.Locate(order.After, order.UpTo);
        }
        catch (StorageException)
        {
            return null;
        }
    }

    private void Continue(PeerEnd end)
    {
        if (end.IsOver || end.Transfer is not { } transfer)
            return;

        Replica replica = Begin();
        TransferStep step = transfer.Fill(end.Link.Output, _world.Plan.CutsPieces ? 2000 : 16_000);
        Send(end);
        switch (step)
        {
            case TransferStep.More:
                Later(50, () => Continue(end));
                break;
            case TransferStep.Waiting:
                Later(10_000, () => Continue(end));
                break;
            case TransferStep.Done:
                end.Transfer = null;
                transfer.Tell(replica.Ensemble!, end.Link);
                transfer.Dispose();
                break;
            case TransferStep.Failed when Condition.IsDamaged:
                _world.Probes.Hit("history-unreadable");
                End(end);
                break;
            default:
                throw new ViolationException("host", $"{this}: history that was found in the files cannot be read from them");
        }

        End();
    }

    /// <summary>The file and the tree of a snapshot that is being written.</summary>
    private sealed class SnapshotOnItsWay(TreeSnapshot tree, SnapshotFileWriter file)
    {
        private const int SliceBytes = 2000;

        /// <returns>Whether more slices remain.</returns>
        public bool Continue()
        {
            using FrameBuffer slice = new();
            bool more = tree.WriteSlice(slice, SliceBytes);
            file.Append(slice.WrittenSpan);
            if (more)
                return true;

            file.Complete(tree.Zxid, (long)tree.Digest);
            file.Dispose();
            return false;
        }

        public void Abandon()
        {
            file.Dispose();
            tree.Abandon();
        }
    }
}
