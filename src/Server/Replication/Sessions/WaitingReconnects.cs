using Coordination.Protocol;

namespace Coordination.Server.Replication;

/// <summary>A connection's request to resume a session. <c>Timeout</c> is in milliseconds.</summary>
internal readonly record struct Reconnect(long Session, ClientLink Link, int Timeout);

/// <summary>The reconnecting clients that <see cref="PendingHandshakes"/> has not answered yet.</summary>
internal sealed class WaitingReconnects
{
    /// <summary>Leader: reconnecting clients, each with the zxid that must be applied before its handshake is answered.</summary>
    public PriorityQueue<ClientLink, Zxid> Returning { get; } = new();

    /// <summary>Learner: clients of local sessions that wait until <see cref="ForwardedRequests.Settled"/> reaches <c>Until</c>.</summary>
    public Queue<(long Until, ClientLink Link)> ReturningLocal { get; } = new();

    /// <summary>Learner: clients that wait for the leader's validation, with the number of unanswered queries for their session.</summary>
    public Dictionary<long, (Reconnect Client, int Queries)> Validating { get; } = [];

    /// <summary>Learner: validated clients that wait until all commits from before the leader's answer are applied here.</summary>
    public Queue<(Zxid Until, Reconnect Client)> Validated { get; } = new();

    public bool IsEmpty => Returning.Count == 0 && ReturningLocal.Count == 0 && Validating.Count == 0 && Validated.Count == 0;

    /// <summary>
    /// Lists the clients in <see cref="Validated"/> and then those in <see cref="Validating"/>. In this order, a session's newer reconnect
    /// is processed last and replaces its older one.
    /// </summary>
    public IEnumerable<Reconnect> LearnersClients() => Validated.Select(static entry => entry.Client)
        .Concat(Validating.Values.Select(static entry => entry.Client).OrderBy(static client => client.Session));

    /// <summary>Copies the waiting reconnects of global sessions to <paramref name="parked"/>, to retry under the next leader.</summary>
    public void Park(ParkedRequests parked)
    {
        foreach (Reconnect client in LearnersClients())
            parked.Add(client);
        foreach ((ClientLink link, Zxid _) in Returning.UnorderedItems)
        {
            if (link.Session is { IsLocal: false } session)
                parked.Add(new Reconnect(session.Id, link, session.NegotiatedMilliseconds));
        }
    }
}
