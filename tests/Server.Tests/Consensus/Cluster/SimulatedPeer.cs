using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Tests.Consensus.Cluster;

/// <summary>One server of a <see cref="SimulatedEnsemble"/>. A crash discards its consensus state but keeps its disk.</summary>
internal sealed class SimulatedPeer(SimulatedEnsemble cluster, long sid) : IPeerEvents
{
    private readonly Queue<Zxid> _syncs = new();
    private ZabOutbox _outbox = new();

    public long Sid { get; } = sid;

    public PeerDisk Disk { get; } = new();

    /// <summary>Null while the server is down.</summary>
    public ZabPeer? Core { get; private set; }

    /// <summary>The entries applied to the tree.</summary>
    public List<Entry> Tree { get; private set; } = [];

    /// <summary>Whether the server serves clients, which requires a tree with only committed entries.</summary>
    public bool IsServing { get; private set; }

    /// <summary>The pending snapshot and log transfers, each with its link and the action that completes it.</summary>
    public List<(PeerLink Link, Action Do)> Transfers { get; } = [];

    /// <summary>The ID of the leader that this server is connecting to, or -1.</summary>
    public long ConnectingTo { get; private set; } = -1;

    public List<string> Trace { get; } = [];

    public int Proposed { get; private set; }

    public int SyncsConfirmed { get; private set; }

    private List<Entry>? Snapshot { get; set; }

    public bool IsLeader => Core is { Status: { State: PeerState.Leading, IsEstablished: true } };

    public override string ToString() => Core is null
        ? $"{Sid} down, disk ({Disk.AcceptedEpoch}, {Disk.CurrentEpoch}, {Disk.Last})"
        : $"{Sid} {Core.Status}, tree {Tree.Count}, disk ({Disk.AcceptedEpoch}, {Disk.CurrentEpoch}, {Disk.Last}), committed {Core.LastCommitted}";

    public void Start() => Start(new ZabStart(Disk.Last, Disk.AcceptedEpoch, Disk.CurrentEpoch, cluster.Configuration));

    public void Start(ZabStart start)
    {
        _outbox = new ZabOutbox();
        Core = new ZabPeer(cluster.OptionsOf(Sid), start, _outbox, this);
        Tree = [.. Disk.Log];
        IsServing = false;
        RunIteration(static _ => { });
    }

    public void Crash(Random random)
    {
        Disk.Crash(random);
        Stop();
    }

    /// <summary>Cuts the power after the disk has completed <paramref name="done"/> more operations.</summary>
    public void Crash(int done)
    {
        Disk.Crash(done);
        Stop();
    }

    private void Stop()
    {
        Core = null;
        Tree = [];
        Snapshot = null;
        Transfers.Clear();
        _syncs.Clear();
        ConnectingTo = -1;
        IsServing = false;
    }

    /// <summary>Runs one event loop iteration and then performs the network and disk commands that it produced.</summary>
    public void RunIteration(Action<ZabPeer> inputs)
    {
        ZabPeer core = Core!;
        core.BeginIteration(cluster.Now);
        inputs(core);
        core.CompleteIteration();
        while (core.TryDeliver(out Zxid zxid, out ReadOnlySpan<byte> bytes))
        {
            var entry = Entry.Read(bytes);
            Assert.Equal(zxid, entry.Zxid);
            Tree.Add(entry);
            if (IsServing)
                cluster.Check.Delivered(this, Tree.Count - 1);
        }

        if (!IsServing && core.Status.IsEstablished && core.History.Delivered >= core.Status.ServesFrom)
        {
            IsServing = true;
            cluster.Check.BeginsToServe(this);
        }

        ProcessOutput();
    }

    public void CompleteDiskWork() => Disk.Complete(Tree.Count, (input, history) => RunIteration(core =>
    {
        // After a truncation or a snapshot install, the tree is replaced before the core is notified.
        if (history is not null)
            ReplaceTree(history);
        input(core);
    }));

    public void Propose(long number) => RunIteration(core =>
    {
        if (!core.MayPropose)
            return;
        var entry = new Entry(core.LastProposed.Next, number);
        byte[] bytes = entry.ToBytes();
        core.Outbox.Log.Add(entry.Zxid, bytes);
        core.Propose(entry.Zxid, bytes);
        cluster.Check.Proposed(this, entry);
        Proposed++;
    });

    /// <summary>Simulates a client's sync request, if this server is the leader.</summary>
    public void Sync() => RunIteration(core =>
    {
        if (!IsLeader)
            return;
        _syncs.Enqueue(cluster.Check.LastCommitted);
        core.ConfirmSync(null);
    });

    public void ReceiveSnapshot(Wire wire, List<Entry> image)
    {
        Snapshot = image;
        RunIteration(core => core.SnapshotLoaded(wire.AtLearner));
    }

    public void StopConnecting() => ConnectingTo = -1;

    void IPeerEvents.StatusChanged(in PeerStatus status)
    {
        if (status.IsEstablished)
        {
            cluster.Check.Established(this, status);
        }
        else
        {
            IsServing = false;
            _syncs.Clear();
        }
    }

    void IPeerEvents.Requested(PeerLink learner, in QuorumPacketView packet)
    {
    }

    void IPeerEvents.Touched(PeerLink learner, ReadOnlySpan<byte> touches)
    {
    }

    void IPeerEvents.RevalidationAsked(PeerLink learner, RevalidateRequest request)
    {
    }

    void IPeerEvents.LearnerLost(PeerLink learner)
    {
    }

    void IPeerEvents.SyncConfirmed()
    {
        SyncsConfirmed++;
        cluster.Check.SyncConfirmed(this, _syncs.Dequeue());
    }

    void IPeerEvents.SyncAnswered()
    {
    }

    void IPeerEvents.Revalidated(RevalidateResponse response)
    {
    }

    ReadOnlySpan<SessionTouch> IPeerEvents.TakeTouches() => [];

    void IPeerEvents.WriteEmptyEntry(Zxid zxid, FrameBuffer output)
    {
        var entry = new Entry(zxid, Entry.Empty);
        byte[] bytes = entry.ToBytes();
        bytes.CopyTo(output.GetSpan(bytes.Length));
        output.Advance(bytes.Length);
        cluster.Check.Proposed(this, entry);
    }

    QuorumConfiguration? IPeerEvents.FindConfiguration(ReadOnlySpan<byte> entry) => null;

    void IPeerEvents.ConfigurationActivated(QuorumConfiguration configuration)
    {
    }

    private void ReplaceTree(List<Entry> history)
    {
        Tree = [.. history];
        IsServing = false;
    }

    private void ProcessOutput()
    {
        ZabOutbox outbox = _outbox;
        foreach (PeerTrace trace in cluster.IsTraced ? outbox.Trace : [])
            Trace.Add(FormattableString.Invariant($"{cluster.Now} {trace.Kind} {trace.Sid} {trace.Detail}"));
        Disk.Submit(outbox, Snapshot);
        if (outbox.Disk.Exists(static command => command.Kind == DiskCommandKind.InstallSnapshot))
            Snapshot = null;

        // Buffered packets must be sent before a snapshot or log transfer starts on the same link.
        foreach (PeerLink link in outbox.Dirty)
            Flush(link);
        foreach (TransferCommand command in outbox.Transfers)
            Begin(command);
        foreach (NetworkCommand command in outbox.Network)
        {
            if (command.Kind == NetworkCommandKind.Connect)
                ConnectingTo = command.Sid;
            else
                cluster.Notify(this, command.Sid, command.Notification);
        }

        outbox.Clear();
    }

    private void Flush(PeerLink link)
    {
        var wire = (Wire)link.Owner!;
        foreach (byte[] packet in Wire.Split(link.Output))
        {
            QuorumPacketView view = Wire.Parse(packet);
            if (cluster.IsTraced)
                Trace.Add($"{cluster.Now} sends {view.Type} {view.Zxid} on {link}{(wire.IsCut ? ", which is cut" : "")}");
            cluster.Check.Sent(this, wire, view);
            if (!wire.IsCut && !wire.SawClose(this))
                wire.OutOf(this).InFlight.Enqueue(packet);
        }

        if (link.Close != LinkCloseReason.None)
        {
            wire.Learn(this);
            Transfers.RemoveAll(transfer => transfer.Link == link);
        }
    }

    private void Begin(TransferCommand command)
    {
        PeerLink link = command.Link;
        var wire = (Wire)link.Owner!;
        switch (command.Kind)
        {
            case TransferKind.LocateHistory:
                Transfers.Add((link, () => RunIteration(core => core.HistoryLocated(link, Locate(command.After)))));
                break;
            case TransferKind.SendHistory:
                Transfers.Add((link, () => SendHistory(wire, link, command)));
                break;
            case TransferKind.SendSnapshot:
                List<Entry> image = [.. Tree];
                Transfers.Add((link, () => SendSnapshot(wire, link, image)));
                break;
            case TransferKind.DiscardSnapshot:
                Snapshot = null;
                break;
        }
    }

    private Zxid? Locate(Zxid zxid)
    {
        int index = Disk.Log.FindLastIndex(entry => entry.Zxid <= zxid);

        // The log files hold only the entries after the snapshot, so they cannot serve a learner that is behind the snapshot's last entry.
        return index < 0 || index + 1 < Disk.Fence ? null : Disk.Log[index].Zxid;
    }

    private void SendHistory(Wire wire, PeerLink link, TransferCommand command)
    {
        foreach (Entry entry in Disk.Log.Where(entry => entry.Zxid > command.After && entry.Zxid <= command.UpTo))
        {
            var writer = new JuteWriter(link.Output);
            QuorumPacketWriter.WriteEntry(ref writer, QuorumPacketType.Proposal, entry.Zxid, entry.ToBytes());
            QuorumPacketWriter.Write(ref writer, QuorumPacketType.Commit, entry.Zxid);
            writer.Flush();
        }

        Flush(link);
        RunIteration(core => core.HistorySent(link, command.UpTo));
    }

    private void SendSnapshot(Wire wire, PeerLink link, List<Entry> image)
    {
        Zxid last = image.Count == 0 ? Zxid.Zero : image[^1].Zxid;
        var writer = new JuteWriter(link.Output);
        QuorumPacketWriter.Write(ref writer, QuorumPacketType.Snapshot, last);
        writer.Flush();
        Flush(link);
        if (!wire.IsCut && !wire.SawClose(this))
            wire.OutOf(this).InFlight.Enqueue(image);
        RunIteration(core => core.SnapshotSent(link, last));
    }
}
