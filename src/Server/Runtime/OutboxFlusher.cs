using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Network;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Threading;

namespace Coordination.Server.Runtime;

/// <summary>
/// Carries out the output of an event loop iteration: writes log entries, and sends client replies and packets for other members. If the
/// loop thread runs the fsync itself, it does so last, so that another thread can take over the loop if the fsync hangs.
/// </summary>
internal sealed class OutboxFlusher(
    Replica replica, ReplicaLoopDependencies dependencies, LogPipeline log, ClientTraffic traffic, PeerIO? peers, Action<LoopInput> post)
{
    // Null unless the loop runs on a PollingThread with a real clock. Other timers are too coarse for such a short delay, and with a manual
    // clock the delay would never end.
    private readonly CommitDelay? _delay = dependencies is { Runner: PollingThread, Clock.IsManual: false } ? new(dependencies.Clock) : null;
    private Zxid _lastSubmitted = replica.LastProcessed;
    private Zxid _lastPersisted = replica.LastProcessed;
    private (long Received, long Sent) _reportedPackets;
    private bool _areWaitingReadsScheduled;

    public bool IsLogDurable => _lastPersisted == _lastSubmitted;

    /// <summary>When <see cref="Flush"/> must run although no input has arrived, in monotonic milliseconds.</summary>
    public long NextDueAt => _delay?.DueAt ?? long.MaxValue;

    /// <summary>Empties the outboxes.</summary>
    /// <param name="mailbox">The loop thread runs the fsync itself only while no input is waiting here.</param>
    /// <param name="isStopping">During a stop, the iteration has more to do after the flush, so the loop thread never runs the fsync.</param>
    /// <returns>False if another thread has taken over the loop. The caller must then return without touching any state.</returns>
    public bool Flush(Mailbox mailbox, bool isStopping)
    {
        bool allowsInPlace = dependencies.Sync == SyncStrategy.InPlace && !isStopping;
        ScheduleWaitingReads();
        while (FlushRound(allowsInPlace && !mailbox.HasWaiting, isStopping) is { } last)
        {
            if (!log.SyncInPlace())
                return false;

            // The fsync commits entries. Applying them produces replies and, on a member, packets and further entries.
            Persisted(last);
            replica.CompleteIteration();
        }

        ScheduleWaitingReads();
        peers?.Traffic.ListenFor(isStopping || replica.IsAwaitingCommits);
        ReportPackets();
        if (dependencies.Runner is PollingThread polling)
            polling.IsLogBusy = !IsLogDurable;
        return true;
    }

    public void Persisted(Zxid zxid)
    {
        // Ignore an outdated zxid: the log thread can report an earlier batch after the loop thread has fsynced a later one.
        if (zxid > _lastPersisted)
            _lastPersisted = zxid;
        replica.LogPersisted(zxid);
        ScheduleWaitingReads();
    }

    /// <summary>Answers reads that were queued after a write and did not fit into an earlier event loop iteration.</summary>
    public void ProcessWaitingReads()
    {
        _areWaitingReadsScheduled = false;
        replica.ProcessWaiting();
        ScheduleWaitingReads();
    }

    /// <returns>The last zxid of the entries that the caller must fsync now, or null.</returns>
    private Zxid? FlushRound(bool maySyncInPlace, bool isStopping)
    {
        ReplicaOutbox outbox = replica.Outbox;
        ZabOutbox? member = replica.Ensemble?.Outbox;
        LogBatch batch = outbox.Log;

        // Do not delay an entry during a stop or a restore, because both wait for every proposal to be logged.
        _delay?.Apply(batch, outbox.JoinsQueue, mustWrite: isStopping || dependencies.Restore.IsRestoring);
        bool hasEntries = batch.Entries.Count > 0;
        bool hasDiskCommands = member is { Disk.Count: > 0 };
        bool inPlace = hasEntries && !hasDiskCommands && maySyncInPlace;
        if (hasEntries)
            _lastSubmitted = batch.Entries[^1].Zxid;
        if (hasDiskCommands || (hasEntries && !inPlace))
            log.Submit(batch, peers?.CommandsFor(member!.Disk));

        // Output that does not depend on the fsync is sent before the fsync begins.
        peers?.Send(member!);
        SendToClients(outbox);
        if (inPlace && !log.TryTakeInPlace(batch))
        {
            inPlace = false;
            log.Submit(batch);
        }

        // Clear both outboxes now, because during the fsync another thread may take over the loop and add new output to them.
        member?.Clear();
        outbox.Clear();
        return inPlace ? _lastSubmitted : null;
    }

    private void SendToClients(ReplicaOutbox outbox)
    {
        // Write the audit log before sending replies, so that every answered operation has been audited.
        if (outbox.Audit.Count > 0)
            dependencies.Audit?.Write(outbox.Audit);
        if (outbox.ClosedSessions.Count > 0)
            dependencies.Sessions?.Write(outbox.ClosedSessions);
        traffic.SendDirty(outbox.Dirty);
        if (outbox.Trace.Count > 0)
            dependencies.Log.Trace(outbox.Trace);
        if (outbox.SlowRequests.Count > 0)
            dependencies.Log.Runtime.SlowRequests(outbox.SlowRequests);
    }

    private void ScheduleWaitingReads()
    {
        if (_areWaitingReadsScheduled || !replica.HasWaitingResponses)
            return;

        _areWaitingReadsScheduled = true;
        post(new LoopInput(LoopInputKind.WaitingNext));
    }

    /// <summary>
    /// Reports the packets since the last report to the metrics. This can cover several event loop iterations, because an iteration skips
    /// its report if another thread takes over the loop during its fsync.
    /// </summary>
    private void ReportPackets()
    {
        (long received, long sent) = (replica.Statistics.PacketsReceived, replica.Statistics.PacketsSent);
        dependencies.Metrics.Traffic(received - _reportedPackets.Received, sent - _reportedPackets.Sent);
        _reportedPackets = (received, sent);
    }
}
