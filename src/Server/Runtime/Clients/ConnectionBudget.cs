using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Limits the memory of connections and sessions. New sessions are rejected first, so that existing ones can still reconnect. The last part
/// of the limit is kept for connections that have not sent a handshake, which include four-letter commands.
/// </summary>
internal sealed class ConnectionBudget(Replica replica, ReplicaLoopDependencies dependencies)
{
    /// <summary>An idle connection needs only 2 KiB, but any incomplete request keeps a receive buffer.</summary>
    public const int PlainBytes = 16 << 10;

    public const int MinSessions = 16 << 10;

    private const int TlsBytes = 40 << 10;

    /// <summary>Every member holds every session, so their number follows the tree's limit, which the smallest voter sets.</summary>
    private const int TreeBytesPerSession = 1 << 10;

    private readonly long _limit = dependencies.Limits.MaxConnectionBytes;
    private long _bytes;
    private long _admittedBytes;

    public bool IsExceeded => _bytes > _limit;

    public void Add(ConnectedClient client) => _bytes += BytesOf(client);

    public void Remove(ConnectedClient client)
    {
        _bytes -= BytesOf(client);
        if (client.SentHandshake)
            _admittedBytes -= BytesOf(client);
    }

    /// <summary>Whether a handshake fits. If so, the caller must set <see cref="ConnectedClient.SentHandshake"/>.</summary>
    public bool TryAdmit(ConnectedClient client, ReadOnlySpan<byte> handshake, IReadOnlyCollection<ConnectedClient> all)
    {
        bool isNew = AdmissionControl.SessionIdOf(handshake) == 0;
        long keptFree = _limit / (isNew ? 8 : 32);
        ReplicaStatistics statistics = replica.Statistics;
        int sessions = statistics.SessionCount + statistics.LocalSessionCount;
        if (_admittedBytes + BytesOf(client) > _limit - keptFree)
        {
            ReportRejected(client, all);
            return false;
        }

        if (isNew && sessions >= Math.Max(statistics.TreeLimit.Bytes / TreeBytesPerSession, MinSessions))
        {
            dependencies.Log.Memory.TooManySessions(client.Connection.RemoteAddress, sessions);
            dependencies.Metrics.ConnectionRefused();
            return false;
        }

        _admittedBytes += BytesOf(client);
        return true;
    }

    public void ReportRejected(ConnectedClient client, IReadOnlyCollection<ConnectedClient> all)
    {
        dependencies.Log.Memory.TooManyConnections(client.Connection.RemoteAddress, all.Select(static other => other.Link));
        dependencies.Metrics.ConnectionRefused();
    }

    private static int BytesOf(ConnectedClient client) => client.Connection.IsSecure ? TlsBytes : PlainBytes;
}
