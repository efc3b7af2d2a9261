using System.Net;
using Coordination.Protocol;
using Coordination.Server.Consensus.Liveness;

namespace Coordination.Server.Replication;

/// <summary>Moves clients, and then leadership, to other members while this member's disk trails the quorum.</summary>
/// <remarks>
/// The protocol has no redirect, and does not say which members a client knows. So a client is disconnected once and briefly rejected. If
/// it still returns, it has no other member, and stays. Local sessions are never moved, because no other member could resume them.
/// </remarks>
internal sealed class SlowDiskRedirect(ReplicaContext context, AppliedState applied, ServingState serving, ConnectionTable connections)
{
    /// <summary>The milliseconds between searches for clients to move. A busy connection has that long to become idle.</summary>
    private const int SweepInterval = 2000;

    /// <summary>The longest rejection. Apache's Java client waits this long before it tries the same server again.</summary>
    private const int MaxRejection = 1000;

    /// <summary>How long a session that was opened despite the slow disk stays connected, so that short commands finish.</summary>
    private const int NewSessionGrace = 10_000;

    /// <summary>How long a disconnected client that has no other member may take to return.</summary>
    private const int ReturnTime = 4000;

    private const int RetentionTime = 30_000;

    // When each client was first sent away. A client without a session is known only by its address.
    private readonly Dictionary<long, long> _sessions = [];
    private readonly Dictionary<IPAddress, long> _addresses = [];
    private readonly List<ClientLink> _leaving = [];
    private long _startedAtWall;
    private long _disconnectedAt;

    public long NextSweepAt { get; private set; } = long.MaxValue;

    private SlowDiskDetector Disk => context.Ensemble.SlowDisk;

    private bool IsStarted => NextSweepAt != long.MaxValue;

    private bool AreOthersFaster => Disk.IsTrailing && !serving.IsReadOnly;

    // Rejoining on a slow disk can outlast a session, so a leader that can still serve stays while a client depends on it.
    private bool IsVacated =>
        context.Now - _disconnectedAt >= ReturnTime && !connections.All.Any(static link => link.AwaitsSession || link.Stage == LinkStage.Serving);

    public bool Rejects(ClientLink link, in ConnectRequest request)
    {
        if (!IsStarted || !AreOthersFaster)
            return false;

        if (request.SessionId == 0)
            return TimeSinceFirst(_addresses, link.RemoteAddress.Address) < MaxRejection || Disk.IsHanging;

        // Leave a session most of its timeout to reconnect.
        return applied.State.Sessions.TryGet(request.SessionId, out _)
            && TimeSinceFirst(_sessions, request.SessionId) < Math.Min(MaxRejection, request.TimeoutMilliseconds / 10);
    }

    /// <summary>Call this at the end of each event loop iteration of an ensemble member.</summary>
    public void Advance()
    {
        if (!Disk.IsSlow)
        {
            if (IsStarted)
                Stop();
            return;
        }

        if (!AreOthersFaster)
            _leaving.Clear();
        else if (!IsStarted)
            (NextSweepAt, _startedAtWall) = (context.Now, context.Time.WallMilliseconds);
        if (context.Now >= NextSweepAt)
            Sweep();
        if (_leaving.Count > 0)
            _leaving.RemoveAll(DisconnectIfReady);
        if (Disk.IsHanging)
            context.Ensemble.YieldForSlowDisk();
    }

    private void Stop()
    {
        NextSweepAt = long.MaxValue;
        _leaving.Clear();
        _sessions.Clear();
        _addresses.Clear();
    }

    private void Sweep()
    {
        NextSweepAt = context.Now + SweepInterval;
        _leaving.ForEach(Disconnect);
        _leaving.Clear();
        ForgetOld(_addresses, static _ => false);
        ForgetOld(_sessions, session => connections.TryGet(session, out _));
        if (AreOthersFaster)
            _leaving.AddRange(connections.All.Where(MustLeave));
        if (IsVacated)
            context.Ensemble.YieldForSlowDisk();
    }

    private bool MustLeave(ClientLink link)
    {
        if (link.Session is { IsLocal: true } || _sessions.ContainsKey(link.SessionId))
            return false;

        long connectedAt = link.Statistics.EstablishedAt;
        if (connectedAt <= _startedAtWall)
            return link.Stage == LinkStage.Serving || (link.AwaitsSession && Disk.IsHanging);
        return link.Stage == LinkStage.Serving && context.Time.WallMilliseconds - connectedAt >= NewSessionGrace;
    }

    private bool DisconnectIfReady(ClientLink link)
    {
        if (link.Outstanding > 0 && !Disk.IsHanging)
            return false;

        Disconnect(link);
        return true;
    }

    private void Disconnect(ClientLink link)
    {
        if (link.Stage == LinkStage.Closed)
            return;

        _disconnectedAt = context.Now;
        if (link.SessionId != 0)
            _sessions[link.SessionId] = context.Now;
        connections.Close(link, CloseReason.SlowDisk);
    }

    private long TimeSinceFirst<TKey>(Dictionary<TKey, long> times, TKey client)
        where TKey : notnull => times.TryAdd(client, context.Now) ? 0 : context.Now - times[client];

    private void ForgetOld<TKey>(Dictionary<TKey, long> times, Predicate<TKey> isKept)
        where TKey : notnull
    {
        // The order does not matter, because each entry is judged alone.
        foreach ((TKey client, long time) in times)
        {
            if (context.Now - time > RetentionTime && !isKept(client))
                times.Remove(client);
        }
    }
}
