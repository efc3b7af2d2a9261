using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Network;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Peers;

/// <summary>
/// Executes the network and disk commands that the consensus core has queued in its outbox, in order. It sends packets before this server's
/// own fsync starts, so the network and the disk work in parallel. Results are posted to the next event loop iteration, because the core
/// must not be called while its commands are being executed. Runs only on the event loop.
/// </summary>
internal sealed class PeerIO(PeerIODependencies parts)
{
    private readonly List<LogCommand> _logCommands = [];
    private (long Attempt, long Sid) _connecting;
    private CommitRecord _recorded = parts.Peer.Guard.Record;
    private (QuorumConfiguration Committed, QuorumConfiguration? Proposed) _configurations =
        (parts.Peer.Membership.Committed, parts.Peer.Membership.Proposed);

    public PeerTraffic Traffic { get; } = new(parts);

    /// <summary>When the next timer is due, in monotonic milliseconds.</summary>
    public long NextDueAt => Math.Min(Traffic.NextDueAt, Traffic.DeferredCommitsDueAt);

    /// <summary>Handles a loop input that concerns other members. Returns false for any other input.</summary>
    public bool TryHandle(in LoopInput input)
    {
        switch (input.Kind)
        {
            case LoopInputKind.PeerAccepted:
                Traffic.Accept((ClientConnection)input.Target!, isForObservers: input.Number != 0);
                return true;
            case LoopInputKind.PeerReadable:
                Traffic.Readable((ClientConnection)input.Target!);
                return true;
            case LoopInputKind.PeerWritable:
                Traffic.Writable((ClientConnection)input.Target!);
                return true;
            case LoopInputKind.PeerTransfer:
                Traffic.Continue((ConnectedPeer)input.Target!);
                return true;
            case LoopInputKind.LeaderReached:
                Reach((ClientConnection)input.Target!, input.Number);
                return true;
            case LoopInputKind.LeaderUnreachable:
                ReportUnreachable((string)input.Target!, input.Number);
                return true;
            case LoopInputKind.Member:
                ((Action)input.Target!)();
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Converts this loop iteration's disk commands to log commands. Each keeps its position among the log entries to be written. The list
    /// is valid until the next call.
    /// </summary>
    public List<LogCommand> CommandsFor(List<DiskCommand> disk)
    {
        _logCommands.Clear();
        foreach (DiskCommand command in disk)
            _logCommands.Add(new LogCommand(command.AfterEntries, WorkOf(command)));
        return _logCommands;
    }

    /// <summary>Sends packets, starts transfers and connects to the leader. The caller writes the log entries separately.</summary>
    public void Send(ZabOutbox outbox)
    {
        FollowConfiguration();
        Traffic.SendDirty(outbox.Dirty);
        foreach (TransferCommand command in outbox.Transfers)
            Begin(command);
        foreach (NetworkCommand command in outbox.Network)
        {
            if (command.Kind == NetworkCommandKind.Notify)
                parts.Notify(command.Sid, command.Notification);
            else
                Connect(command.Sid, asObserver: command.Kind == NetworkCommandKind.ConnectAsObserver);
        }

        if (parts.Peer.Guard.Record is var record && record != _recorded)
            parts.Store.Record(_recorded = record);
        if (outbox.Trace.Count > 0)
            parts.Log.Trace(outbox.Trace);
    }

    private void FollowConfiguration()
    {
        Membership membership = parts.Peer.Membership;
        if (ReferenceEquals(membership.Committed, _configurations.Committed) && ReferenceEquals(membership.Proposed, _configurations.Proposed))
            return;

        _configurations = (membership.Committed, membership.Proposed);
        parts.ConfigurationChanged?.Invoke(membership.Committed, membership.Proposed);
    }

    private void Begin(in TransferCommand command)
    {
        switch (command.Kind)
        {
            case TransferKind.LocateHistory:
                Locate(command);
                break;
            case TransferKind.SendHistory or TransferKind.SendSnapshot:
                Traffic.Begin(command);
                break;
            case TransferKind.DiscardSnapshot:
                Traffic.Discard(command.Link);
                break;
            case TransferKind.LoadSnapshot:
            default:
                // Nothing to do: PeerTraffic starts loading the snapshot when it reads the snapshot packet.
                break;
        }
    }

    private void Locate(TransferCommand command)
    {
        Thread thread = new(() => Report(LocateOrNull(command))) { IsBackground = true, Name = "Coordination history" };
        thread.Start();

        void Report(Zxid? start) => Input(() => parts.Peer.HistoryLocated(command.Link, start));
    }

    /// <summary>Finds a learner's position in the log. Returns null if the log is unreadable, so that a snapshot is sent instead.</summary>
    private Zxid? LocateOrNull(in TransferCommand command)
    {
        try
        {
            return parts.Store.Locate(command.After, command.UpTo);
        }
        catch (StorageException e)
        {
            parts.Log.HistoryUnreadable(e.Message);
            return null;
        }
    }

    private void Connect(long sid, bool asObserver)
    {
        // Try the committed address first, because the member may not listen on a proposed address yet.
        Membership membership = parts.Peer.Membership;
        List<HostPort> addresses = [];
        foreach (QuorumConfiguration list in (ReadOnlySpan<QuorumConfiguration>)[membership.Committed, membership.LastSeen])
        {
            foreach (QuorumAddress address in parts.ForDialing(list).Find(sid)?.Addresses ?? [])
            {
                HostPort place = asObserver ? address.Quorum with { Port = parts.ObserverMasterPort } : address.Quorum;
                if (!addresses.Contains(place))
                    addresses.Add(place);
            }
        }

        _connecting = (parts.Transport.Connect(sid, addresses), sid);
    }

    private void Reach(ClientConnection connection, long attempt)
    {
        if (attempt != _connecting.Attempt)
        {
            connection.Abort();
            return;
        }

        Traffic.ReachLeader(connection, _connecting.Sid);
        Traffic.CutBlocked();
    }

    private void ReportUnreachable(string reason, long attempt)
    {
        if (attempt != _connecting.Attempt)
            return;

        parts.Log.LeaderUnreachable(_connecting.Sid, reason);
        parts.Peer.LeaderUnreachable(_connecting.Sid);
    }

    private Action WorkOf(DiskCommand command) => command.Kind switch
    {
        DiskCommandKind.SaveEpochs => EpochsOf(command),
        DiskCommandKind.Truncate => TruncationOf(command.Zxid),
        DiskCommandKind.InstallSnapshot => InstallationOf(command),
        DiskCommandKind.KeepProposed => () => parts.Configurations?.KeepProposed(command.Configuration!),
        DiskCommandKind.KeepCommitted => () => parts.Configurations?.KeepCommitted(command.Configuration!),
        DiskCommandKind.ForgetProposed => () => parts.Configurations?.ForgetProposed(),
        DiskCommandKind.Suspect => () => parts.Store.MarkUnusable(command.Reason!),
        _ => throw new InvariantException($"Unknown disk command kind {command.Kind}."),
    };

    private Action EpochsOf(DiskCommand command) => () =>
    {
        parts.Store.SaveEpochs(command.AcceptedEpoch, command.CurrentEpoch);
        Input(() => parts.Peer.EpochsSaved(command.AcceptedEpoch, command.CurrentEpoch));
    };

    private Action TruncationOf(Zxid last)
    {
        // It is safe to decide this before the truncation runs, because the tree does not change until the truncation has completed.
        bool mustRebuild = last < parts.State.LastProcessed;
        if (mustRebuild)
            parts.State.DisconnectClients();
        parts.State.SuspendSnapshots();
        return () =>
        {
            if (mustRebuild)
                SnapshotReceiver.MakeRoom();
            bool isDone = parts.Store.TryTruncate(last, mustRebuild, out RecoveredState? rebuilt);
            Input(() =>
            {
                parts.State.AllowSnapshots();
                if (!isDone)
                {
                    parts.Peer.TruncationFailed();
                    return;
                }

                if (rebuilt is not null)
                    ReplaceTree(rebuilt);
                parts.Peer.Truncated(last);
            });
        };
    }

    private Action InstallationOf(DiskCommand command)
    {
        RecoveredState state = Traffic.TakeReceived();
        parts.State.SuspendSnapshots();
        return () =>
        {
            LogBatch entries = command.Entries!;
            for (int i = 0; i < entries.Entries.Count; i++)
                state.Replay(entries[i]);
            InvariantException.Require(state.LastZxid == command.Zxid,
                "The received snapshot and transactions do not end at the leader's announced zxid.");
            if (parts.Store.Install(state) is { } quarantined)
                parts.Log.Integrity.Repaired(quarantined);
            Input(() =>
            {
                parts.State.AllowSnapshots();
                ReplaceTree(state);
                parts.Peer.SnapshotInstalled(command.Zxid);
            });
        };
    }

    private void ReplaceTree(RecoveredState state)
    {
        parts.State.Replace(state);
        SnapshotReceiver.MakeRoom();
    }

    private void Input(Action input) => parts.Post(new LoopInput(LoopInputKind.Member, input));
}
