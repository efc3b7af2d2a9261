using System.Net;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Limits the memory of connections and sessions. New sessions are rejected before reconnects, and hosts with many connections before
/// other hosts. The last part of the limit is kept for connections that have not sent a handshake, which include four-letter commands.
/// </summary>
internal sealed class ConnectionBudget(Replica replica, ReplicaLoopDependencies dependencies)
{
    /// <summary>An idle connection needs only 2 KiB, but any incomplete request keeps a receive buffer.</summary>
    public const int PlainBytes = 16 << 10;

    public const int MinSessions = 16 << 10;

    /// <summary>A host with fewer connections is not suspected of a leak.</summary>
    private const int ManyPerHost = 16;

    private const int TlsBytes = 40 << 10;
    private const int SmallBuffer = 2 << 10;

    /// <summary>Every member holds every session, so their number follows the tree's limit, which the smallest voter sets.</summary>
    private const int TreeBytesPerSession = 1 << 10;

    private readonly long _limit = dependencies.Limits.MaxConnectionBytes;
    private readonly Dictionary<IPAddress, int> _admittedByHost = [];
    private long _bytes;
    private long _admittedBytes;

    public long Bytes => _bytes;

    public bool IsExceeded => _bytes > _limit;

    public void Add(ConnectedClient client)
    {
        _bytes += BytesOf(client);

        // Full-size buffers for all connections would not fit beside the watches and a snapshot. TLS always delivers whole records.
        if (_bytes > _limit / 4 && !client.Connection.IsSecure)
            client.Connection.FirstBuffer = SmallBuffer;
    }

    public void Remove(ConnectedClient client)
    {
        _bytes -= BytesOf(client);
        if (!client.SentHandshake)
            return;

        _admittedBytes -= BytesOf(client);
        if (--_admittedByHost[HostOf(client)] == 0)
            _admittedByHost.Remove(HostOf(client));
    }

    /// <summary>Whether a handshake fits. If so, the caller must set <see cref="ConnectedClient.SentHandshake"/>.</summary>
    public bool TryAdmit(ConnectedClient client, ReadOnlySpan<byte> handshake, IReadOnlyCollection<ConnectedClient> all)
    {
        bool isNew = AdmissionControl.SessionIdOf(handshake) == 0;
        int ofHost = _admittedByHost.GetValueOrDefault(HostOf(client));
        ReplicaStatistics statistics = replica.Statistics;
        int sessions = statistics.SessionCount + statistics.LocalSessionCount;
        if (_admittedBytes + BytesOf(client) > LimitFor(hasMany: ofHost >= ManyPerHost, isNew))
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
        _admittedByHost[HostOf(client)] = ofHost + 1;
        return true;
    }

    public void ReportRejected(ConnectedClient client, IReadOnlyCollection<ConnectedClient> all)
    {
        dependencies.Log.Memory.TooManyConnections(client.Connection.RemoteAddress, all.Select(static other => other.Link));
        dependencies.Metrics.ConnectionRefused();
    }

    private long LimitFor(bool hasMany, bool isNew) => _limit / 32 * ((hasMany, isNew) switch
    {
        (hasMany: true, isNew: true) => 24,
        (hasMany: false, isNew: true) => 28,
        (hasMany: true, isNew: false) => 29,
        (hasMany: false, isNew: false) => 31,
    });

    private static IPAddress HostOf(ConnectedClient client) => client.Connection.RemoteAddress.Address;

    private static int BytesOf(ConnectedClient client) => client.Connection.IsSecure ? TlsBytes : PlainBytes;
}
