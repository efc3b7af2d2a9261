using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Sessions;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Rules;

/// <summary>Checks that sessions do not expire early, and that each is either local or global.</summary>
internal sealed class SessionRules(SimulatedCluster cluster)
{
    private readonly Dictionary<long, (int Epoch, long At)> _touched = [];
    private readonly Dictionary<long, long> _silences = [];

    private readonly HashSet<long> _isClosing = [];

    /// <summary>Whether any leader has proposed to close a session.</summary>
    public bool IsClosing(long session) => _isClosing.Contains(session);

    /// <summary>
    /// Records a proposal as activity of its session. The activity dates from when the client sent the request, not from the proposal,
    /// because the request may have waited at the leader for a long time.
    /// </summary>
    public void Proposed(SimulatedServer leader, Zxid zxid, (long Session, int Xid) request, bool isClose)
    {
        long session = request.Session;
        (int epoch, long touchedAt) = _touched.GetValueOrDefault(session);
        if (isClose)
        {
            _isClosing.Add(session);
            long since = epoch == zxid.Epoch ? Math.Max(leader.Record.LeadsSince, touchedAt) : leader.Record.LeadsSince;
            _silences[zxid.Value] = cluster.Now - since;
        }
        else if (epoch <= zxid.Epoch)
        {
            _touched[session] = (zxid.Epoch, Math.Max(epoch == zxid.Epoch ? touchedAt : 0, cluster.Model.SentAt(request) ?? cluster.Now));
        }
    }

    /// <summary>Checks that a session expires only after a full timeout of inactivity under one leader, allowing for clock drift.</summary>
    public void Expired(Zxid zxid, long session, ModelSession known)
    {
        long silence = _silences[zxid.Value] / 1000 * (1000 + cluster.Plan.Drift) / 1000;
        if (silence + 1 < known.Timeout)
            throw new ViolationException("N1", $"{zxid} expires session 0x{session:x} after {silence} ms, but its timeout is {known.Timeout} ms");
    }

    /// <summary>Checks that a server's local sessions and connections are consistent with its table of global sessions.</summary>
    public static void CheckTables(SimulatedServer server)
    {
        Replica replica = server.Replica!;
        foreach (Session session in replica.LocalSessions)
        {
            bool isAlsoGlobal = replica.IsServing && !session.IsUpgrading && replica.State.Sessions.TryGet(session.Id, out _);
            if (!session.IsLocal || isAlsoGlobal || session.Id >> 56 != server.Sid)
                throw new ViolationException("N5", $"{server}: local session 0x{session.Id:x} is global or belongs to another server");
            if (session.IsReadOnly && !replica.IsReadOnly)
                throw new ViolationException("N5", $"{server}: read-only session 0x{session.Id:x} has outlived read-only mode");
        }

        foreach (ClientLink link in replica.Links)
        {
            if (link is not { Stage: LinkStage.Serving, Session: { } session } || !replica.IsServing)
                continue;

            bool isListed = session.IsLocal
                ? replica.LocalSessions.Contains(session)
                : replica.State.Sessions.TryGet(session.Id, out Session? listed) && ReferenceEquals(listed, session);
            if (!isListed)
                throw new ViolationException("N5", $"{server}: session 0x{session.Id:x} has a connection but is in no table");
        }
    }
}
