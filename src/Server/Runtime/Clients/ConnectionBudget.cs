using System.Net;
using Coordination.Server.Network;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Charges connections to the memory for clients, which they share with the watches. A handshake must leave free a part of what its host
/// already uses, so the largest host is rejected first. A new session must leave more than a resumed one. The rest is kept for connections
/// that have not sent a handshake, which include four-letter commands.
/// </summary>
internal sealed class ConnectionBudget(Replica replica, ReplicaLoopDependencies dependencies)
{
    /// <summary>The objects of a busy connection and its session, and the buffers of a small request and its response.</summary>
    public const int PlainBytes = (4 << 10) + (3 * ClientConnection.SmallBuffer);

    public const int MinSessions = 16 << 10;

    /// <summary>What OpenSSL holds outside the heap, before any <see cref="TlsGrowth"/>.</summary>
    private const int TlsNativeBytes = 75 << 10;

    /// <summary>Every member holds every session, so their number follows the tree's limit, which the smallest voter sets.</summary>
    private const int TreeBytesPerSession = 1 << 10;

    private readonly TrafficLimits _limits = dependencies.Limits;
    private readonly Dictionary<IPAddress, long> _admittedByHost = [];
    private Footprint _all;
    private Footprint _admitted;
    private int _withFullBuffers;

    public TlsGrowth Growth { get; } = new();

    public ClientMemory Usage => new(_admitted.Heap + replica.State.Watches!.Bytes, _admitted.Native, _limits.MaxClientBytes, SpareNativeBytes);

    /// <summary>What the connections with a session take from the memory for clients.</summary>
    public long AdmittedBytes => ChargeOf(_admitted);

    public bool IsExceeded => FreeBeside(_all) < 0 && _all.Total - _admitted.Total > LastReserve;

    /// <summary>Whether grown TLS connections need more memory than the other clients and the tree leave unused.</summary>
    public bool IsOvergrown => Growth.Bytes > 0 && ExcessGrowth > 0;

    /// <summary>Some growth is always allowed, so that large requests make progress.</summary>
    private long ExcessGrowth => _limits.MaxClientBytes == long.MaxValue
        ? 0
        : Math.Min(Growth.Bytes - (_limits.MaxClientBytes / 8), -FreeBeside(_admitted + new Footprint(0, Growth.Bytes)) - (2 * Loan));

    /// <summary>A third of what the tree and its snapshot leave unused. Connections may borrow one such third, and their growth the others.</summary>
    private long Loan => Math.Max(0, replica.Statistics.TreeLimit.OwnBytes - replica.Statistics.TreeBytes) / 3 * 2;

    private long SpareNativeBytes => _limits.SpareNativeBytes + Loan;

    private long LastReserve => _limits.MaxClientBytes / 128;

    public void Add(ConnectedClient client)
    {
        _all += FootprintOf(client);
        if (_withFullBuffers < _limits.MaxFullBuffers)
            _withFullBuffers++;
        else
            client.Connection.UseSmallBuffers();
    }

    public void Remove(ConnectedClient client)
    {
        Footprint footprint = FootprintOf(client);
        _all -= footprint;
        Growth.Remove(client);
        if (!client.Connection.HasSmallBuffers)
            _withFullBuffers--;
        if (!client.SentHandshake)
            return;

        _admitted -= footprint;
        if ((_admittedByHost[HostOf(client)] -= footprint.Total) == 0)
            _admittedByHost.Remove(HostOf(client));
    }

    /// <summary>Whether a handshake fits. If so, the caller must set <see cref="ConnectedClient.SentHandshake"/>.</summary>
    public bool TryAdmit(ConnectedClient client, ReadOnlySpan<byte> handshake, IReadOnlyCollection<ConnectedClient> all)
    {
        bool isNew = AdmissionControl.SessionIdOf(handshake) == 0;
        Footprint footprint = FootprintOf(client);
        long ofHost = _admittedByHost.GetValueOrDefault(HostOf(client));
        long reserve = (LastReserve + (ofHost / 48)) * (isNew ? 4 : 1);
        if (FreeBeside(_admitted + footprint) < reserve)
        {
            ReportRejected(client, all);
            return false;
        }

        ReplicaStatistics statistics = replica.Statistics;
        int sessions = statistics.SessionCount + statistics.LocalSessionCount;
        if (isNew && sessions >= Math.Max(statistics.TreeLimit.Bytes / TreeBytesPerSession, MinSessions))
        {
            dependencies.Log.Memory.TooManySessions(client.Connection.RemoteAddress, sessions);
            dependencies.Metrics.ConnectionRefused();
            return false;
        }

        _admitted += footprint;
        _admittedByHost[HostOf(client)] = ofHost + footprint.Total;
        return true;
    }

    /// <summary>Disconnects grown TLS connections until there is a margin. Their clients resume their sessions on small ones.</summary>
    public void Reclaim(Action<ConnectedClient> disconnect)
    {
        foreach (ConnectedClient client in Growth.InClosingOrder().TakeWhile(_ => ExcessGrowth > -LastReserve))
        {
            dependencies.Log.Memory.TlsReclaimed(client.Connection.RemoteAddress);
            disconnect(client);
        }
    }

    public void ReportRejected(ConnectedClient client, IReadOnlyCollection<ConnectedClient> all)
    {
        dependencies.Log.Memory.TooManyConnections(client.Connection.RemoteAddress, all.Select(static other => other.Link));
        dependencies.Metrics.ConnectionRefused();
    }

    private static IPAddress HostOf(ConnectedClient client) => client.Connection.RemoteAddress.Address;

    private static Footprint FootprintOf(ConnectedClient client) => new(PlainBytes, client.Connection.IsSecure ? TlsNativeBytes : 0);

    private long FreeBeside(Footprint connections) => _limits.MaxClientBytes - replica.State.Watches!.Bytes - ChargeOf(connections);

    /// <summary>Native memory competes with the heap only once it exceeds what the container has beside the heap.</summary>
    private long ChargeOf(Footprint connections) => connections.Heap + Math.Max(0, connections.Native - SpareNativeBytes);

    private readonly record struct Footprint(long Heap, long Native)
    {
        public long Total => Heap + Native;

        public static Footprint operator +(Footprint left, Footprint right) => new(left.Heap + right.Heap, left.Native + right.Native);

        public static Footprint operator -(Footprint left, Footprint right) => new(left.Heap - right.Heap, left.Native - right.Native);
    }
}

/// <summary>The bytes that connections and watches use on the heap and outside it, and the bytes that they may use there.</summary>
internal readonly record struct ClientMemory(long Heap, long Native, long Limit, long SpareNative);
