using Coordination.Server.Diagnostics;

namespace Coordination.Server.Runtime.Clients;

/// <summary>Limits how long a connection may stay open before its handshake, and how long a closing connection may take to send its output.</summary>
internal sealed class ConnectionDeadlines(TrafficLimits limits, TrafficTimer timer, ServerLog log, ServerMetrics metrics)
{
    private readonly long _handshakeTimeout = (long)limits.SessionlessTimeout.TotalMilliseconds;
    private readonly LinkedList<ConnectedClient> _sessionless = [];
    private readonly List<ConnectedClient> _closing = [];

    /// <summary>The number of connections awaiting a handshake. It is lowered only by a close or a deadline check.</summary>
    public int SessionlessCount => _sessionless.Count;

    public void Add(ConnectedClient client)
    {
        _sessionless.AddLast(client.Sessionless);
        timer.CheckBy(client.AcceptedAt + _handshakeTimeout);
    }

    public void BeginClosing(ConnectedClient client)
    {
        if (client.CloseBy != long.MaxValue)
            return;

        client.CloseBy = timer.Now + (long)limits.CloseTimeout.TotalMilliseconds;
        _closing.Add(client);
        timer.CheckBy(client.CloseBy);
    }

    /// <summary>Forgets a closed connection at once, so that a flood of short connections does not accumulate in memory.</summary>
    public void Remove(ConnectedClient client)
    {
        if (client.Sessionless.List is not null)
            _sessionless.Remove(client.Sessionless);
    }

    /// <summary>The connection that has been open longest without a handshake, or null. The caller disconnects it.</summary>
    public ConnectedClient? TakeOldestSessionless()
    {
        while (_sessionless.First is { Value: var client })
        {
            _sessionless.RemoveFirst();
            if (!client.SentHandshake)
                return client;
        }

        return null;
    }

    /// <summary>Enumerates the connections that have missed a deadline. The caller disconnects each.</summary>
    public IEnumerable<ConnectedClient> TakeOverdue()
    {
        while (_sessionless.First is { Value: var client })
        {
            if (!client.SentHandshake && client.AcceptedAt + _handshakeTimeout > timer.Now)
            {
                timer.CheckBy(client.AcceptedAt + _handshakeTimeout);
                break;
            }

            _sessionless.RemoveFirst();

            // Do not time out a client that has sent its handshake. Any further delay is the server's, for example from a slow disk.
            if (client.SentHandshake)
                continue;

            log.Sessionless(client.Connection.RemoteAddress, limits.SessionlessTimeout);
            metrics.SessionlessExpired();
            yield return client;
        }

        foreach (ConnectedClient client in _closing)
        {
            if (client.CloseBy <= timer.Now)
                yield return client;
            else if (!client.IsClosed)
                timer.CheckBy(client.CloseBy);
        }

        _closing.RemoveAll(static client => client.IsClosed);
    }
}
