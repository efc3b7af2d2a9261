using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>Proposes the transactions that no client requests: session expiry, and deleting containers and TTL znodes.</summary>
/// <remarks>
/// After a restart, all sessions can expire in one tick, each with a transaction that lists its ephemeral znodes. So the work is done in
/// batches, and a batch starts only when the previous one is applied. Otherwise a slow disk would let the transactions pile up.
/// </remarks>
internal sealed class Housekeeping(
    ReplicaContext context, AppliedState applied, ServingState serving, ConnectionTable connections, SessionTracker sessions,
    Proposer proposer)
{
    /// <summary>A batch ends once its transactions reach this size. The last transaction can exceed it by any amount.</summary>
    private const int MaxBatchBytes = 4 << 20;

    /// <summary>
    /// Milliseconds between calls to <see cref="Run"/> while a batch is in flight. These calls have no work to do, but the runtime detects
    /// a paused process by a timer that fires late.
    /// </summary>
    private const int CheckInterval = 100;

    private const string OnRequest = "expired on request";

    private ContainerReaper _reaper = new(context.Options, context.Statistics.TreeLimit);
    private Zxid _batchEnd;
    private long _checkedAt;

    /// <summary>When <see cref="Run"/> next has work, in monotonic milliseconds.</summary>
    public long NextAt => IsBatchInFlight
        ? _checkedAt + CheckInterval
        : Math.Min(Math.Min(sessions.NextDeadline, NextIdleParents), _reaper.NextAt(applied.State.Tree, context.Now));

    // On a full disk, the deletions would use the space that is reserved for sessions.
    private long NextIdleParents => serving.RefusesWrites ? long.MaxValue : proposer.IdleParents.NextBatchAt;

    private bool IsBatchInFlight => applied.LastProcessed < _batchEnd;

    /// <summary>Proposes a unique id for an ensemble that has none, or rewrites the id's znode if a client has overwritten it.</summary>
    public void ChooseEnsembleIdentity()
    {
        if (!serving.MayPropose || context.Options.NewEnsembleId is not { } id)
            return;

        PendingChanges pending = proposer.Begin();
        if (EnsembleIdentity.TryChoose(id, pending) is { } first)
        {
            proposer.Propose(first);
        }
        else if (!EnsembleIdentity.Read(applied.State.Tree, applied.LastProcessed).IsKnown)
        {
            long writtenAt = applied.State.Tree.Find(IdentityZnode.Path)?.Stat.Mzxid ?? 0;
            TransactionRecord? record = EnsembleIdentity.TryRecover(context.Ensemble.Guard.Identity.Id, pending);
            context.Trace(record is null ? TraceKind.IdentityLost : TraceKind.IdentityRecovered, writtenAt, "");
            if (record is not null)
                proposer.Propose(record);
        }
    }

    /// <summary>Starts all timers, and deletes ephemeral znodes whose session no longer exists.</summary>
    public void BeginLeading()
    {
        sessions.RenewAll();
        _reaper = new ContainerReaper(context.Options, context.Statistics.TreeLimit);
        _reaper.Start(context.Now);
        _batchEnd = Zxid.Zero;
        proposer.IdleParents.IsEnabled = context.Options.DeletesIdleParents;
        if (context.Options.ContainerCheckIntervalMilliseconds > 0)
            proposer.IdleParents.EndOf = wait => _reaper.EndOf(wait, applied.State, context.Now);
        foreach (long owner in applied.State.Tree.Indexes.SessionsWithEphemerals())
        {
            if (serving.MayPropose && !applied.State.Sessions.TryGet(owner, out _))
                ProposeClose(owner);
        }
    }

    /// <summary>
    /// Proposes the next batch of expiries and deletions. Does nothing while the server is not reading from clients
    /// (<paramref name="areClientsHeld"/>), because unread pings would make live sessions expire.
    /// </summary>
    public void Run(bool areClientsHeld)
    {
        _checkedAt = context.Now;
        if (areClientsHeld || IsBatchInFlight)
            return;

        Zxid last = context.Peer.LastProposed;
        int bound = context.Outbox.Log.Bytes.Length + MaxBatchBytes;
        while (MayContinue() && sessions.TakeExpired() is { } session)
        {
            if (connections.IsKeptWaiting(session))
            {
                sessions.Touch(session);
                continue;
            }

            context.Statistics.SessionsExpired++;
            Expire(session, Invariant($"no heartbeat for {session.NegotiatedMilliseconds} ms"));
        }

        if (MayContinue() && NextIdleParents <= context.Now && proposer.Begin().Quotas.IdleParents.PrepareDeletion(context.Now) is { } deletes)
        {
            proposer.Propose(deletes);
            foreach (TransactionRecord delete in deletes.Records)
                context.Trace(TraceKind.ContainerReaped, 0, ((DeleteTransaction)delete).Path);
        }

        _reaper.Collect(applied.State.Tree, applied.State.Quotas, context.Time);
        while (MayContinue() && _reaper.TryTake(context.Now, out string? path))
            Reap(path);
        if (context.Peer.LastProposed != last)
            _batchEnd = context.Peer.LastProposed;

        bool MayContinue() => serving.MayPropose && context.Outbox.Log.Bytes.Length < bound;
    }

    /// <summary>Expires a session before its deadline, if the session is local or this server can propose its close.</summary>
    public bool TryExpire(long id)
    {
        if (sessions.Local.TryGet(id, out Session? session) && !session.IsUpgrading)
            sessions.Local.Expire(session, OnRequest);
        else if (serving.MayPropose && applied.TryGetLiveSession(id, out session))
            Expire(session, OnRequest);
        else
            return false;
        return true;
    }

    private void Expire(Session session, string reason)
    {
        connections.TraceExpiry(session, reason);
        sessions.MarkClosing(session);
        ProposeClose(session.Id);
    }

    private void ProposeClose(long id) => proposer.Propose(CloseSessionOperation.Prepare(id, proposer.Begin()), id);

    private void Reap(string path)
    {
        long maxNeverUsed = _reaper.MaxNeverUsed(applied.State.Tree, hasData: applied.State.Tree.Find(path) is { Data.Length: > 0 });
        TransactionRecord record = DeleteOperation.PrepareReaping(path, proposer.Begin(), maxNeverUsed);
        proposer.Propose(record);
        if (record is DeleteTransaction)
            context.Trace(TraceKind.ContainerReaped, 0, path);
    }
}
