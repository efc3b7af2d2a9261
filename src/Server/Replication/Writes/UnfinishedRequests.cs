using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>
/// Handles the requests that are in flight when this server stops leading or following (its role ends). Those known to be committed are
/// applied and answered first. The outcome of the rest is unknown, so their clients are disconnected.
/// </summary>
/// <remarks>
/// A graceful leadership transfer is different: the leader has committed everything it proposed, and this member has received all of it.
/// The remaining requests were never proposed, so they are saved (parked) for the next leader, and their clients notice only a pause.
/// </remarks>
internal sealed class UnfinishedRequests(
    ReplicaContext context, ServingState serving, ConnectionTable connections, SessionTracker sessions, WriteRouter writes,
    SyncTracker syncs, HandshakeHandler handshakes)
{
    private static readonly Zxid None = new(long.MaxValue);

    private bool _wasGraceful;
    private ParkedRequests? _parked;

    /// <summary>The last zxid known to be committed when the previous role ended; the maximum zxid if nothing is unfinished.</summary>
    public Zxid CommittedUpTo { get; private set; } = None;

    /// <summary>Whether requests from under the previous leader are still waiting for <see cref="Abandon"/>.</summary>
    public bool Exist => CommittedUpTo != None;

    /// <summary>Whether this leader can no longer propose, and must leave the remaining requests to the next leader.</summary>
    private bool MustParkAgain => serving.IsLeading && !serving.MayPropose;

    public void RoleEnded(Zxid lastCommitted, bool isGraceful)
    {
        if (!Exist)
            (CommittedUpTo, _wasGraceful) = (lastCommitted, isGraceful);
    }

    /// <summary>Drops the previous leader's requests in flight. Disconnects clients whose requests will not be resent.</summary>
    public void Abandon()
    {
        RequestsInFlight abandoned = context.InFlight;
        context.InFlight = new RequestsInFlight();
        CommittedUpTo = None;
        if (_wasGraceful)
        {
            _wasGraceful = false;
            abandoned.Park(_parked ??= new ParkedRequests());
        }
        else if (_parked is { IsRemainder: true })
        {
            _parked = null;
        }

        sessions.Local.WritesAbandoned(abandoned.Forwarded.Sessions);
        abandoned.AuditAbandoned(context.Outbox);
        sessions.ForgetLeader();
        connections.CloseAll(
            link => (link.AwaitsSession || (link.Stage == LinkStage.Serving && link.Queue.HasPending)) && _parked?.Holds(link) != true,
            CloseReason.OutcomeUnknown);
    }

    /// <summary>Returns the sessions whose createSession request is waiting to be resent to the next leader.</summary>
    public HashSet<long> ParkedOpenings() =>
    [
        .. (_parked?.Writes ?? []).Select(static parked => parked.Write)
            .Where(static write => write.Operation is CreateSessionOperation).Select(static write => write.Session),
    ];

    /// <summary>Sends the parked requests to the new leader. Call this before newer requests of the same sessions start.</summary>
    public void ResendParked()
    {
        if (_parked is not { } parked)
            return;

        Debug.Assert(serving.IsServing && !Exist, "Parked requests are sent only after the previous role is settled.");
        _parked = null;
        foreach ((ClientWrite write, byte[] record) in parked.Writes)
        {
            if (!IsStillWanted(write))
                continue;
            if (MustParkAgain)
                Remainder().Add(write, record);
            else
                writes.Restart(write, record);
        }

        foreach (PendingSync sync in parked.Syncs)
        {
            if (_parked is { } remainder && remainder.Holds(sync.Link!))
                remainder.Add(sync);
            else if (sync.Link!.Stage == LinkStage.Serving)
                syncs.Restart(sync);
        }

        foreach (Reconnect client in parked.Reconnects.Where(static client => client.Link.AwaitsSession))
        {
            if (MustParkAgain)
                Remainder().Add(client);
            else
                handshakes.Retry(client.Link, client.Session, client.Timeout);
        }
    }

    /// <summary>Whether to resend a parked write. Of those without a connection, only the upgrade of a local session is.</summary>
    private bool IsStillWanted(in ClientWrite write) => write.Link is { } link
        ? link.Stage != LinkStage.Closed
        : write.Operation is CreateSessionOperation && sessions.Local.TryGet(write.Session, out Session? session) && session.IsUpgrading;

    private ParkedRequests Remainder() => _parked ??= new ParkedRequests { IsRemainder = true };
}
