using System.Net;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Liveness;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Network.Ensemble;

namespace Coordination.Server.Runtime.Peers;

/// <summary>Connects a member's consensus core to its election connections.</summary>
internal sealed class Elections : IElectionEvents, IAsyncDisposable
{
    private readonly ElectionTransport _transport;
    private readonly SenderScreen _screen;
    private readonly ServerLog _log;
    private ReplicaLoop? _loop;
    private BusyLoopHeartbeat? _heartbeat;
    private Dictionary<long, ElectionNotification>? _held;

    public Elections(ElectionTransportOptions options, ServerLog log, TimeProvider time)
    {
        _log = log;
        _transport = new ElectionTransport(options, this, time);
        Resolver = options.Resolver;
        _screen = new SenderScreen(_transport, Resolver, log, input => _loop!.PostToMember(input));
    }

    public PeerResolver Resolver { get; }

    /// <summary>Connects the election transport to the event loop, which need not be running yet.</summary>
    /// <param name="lastSeen">A newer configuration that is not known to be committed, or null.</param>
    public void Attach(ReplicaLoop loop, QuorumConfiguration committed, QuorumConfiguration? lastSeen)
    {
        _loop = loop;
        SetConfiguration(committed, lastSeen);
    }

    /// <summary>
    /// Holds back election notifications until <see cref="ReleaseVotes"/>. Call it before the loop starts. A member must not vote until its
    /// ports are open, because it could win an election while no follower can connect to it.
    /// </summary>
    public void HoldVotes() => _held = [];

    /// <summary>Sends the latest held notification to each server. Safe to call from any thread.</summary>
    public void ReleaseVotes() => _loop!.PostToMember(_ =>
    {
        (Dictionary<long, ElectionNotification>? held, _held) = (_held, null);
        foreach ((long sid, ElectionNotification notification) in held ?? [])
            Send(sid, notification);
    });

    /// <summary>Starts sending heartbeats whenever the event loop is too busy to send them.</summary>
    /// <param name="timeout">The heartbeat timeout in milliseconds, or 0 for no heartbeats.</param>
    public void StartHeartbeats(ReplicaLoop loop, int timeout)
    {
        if (timeout > 0)
            _heartbeat = new BusyLoopHeartbeat(TimeSpan.FromMilliseconds(Heartbeats.IntervalOf(timeout)), loop, _transport.SendHeartbeats);
    }

    /// <summary>Binds an election port unless the server already listens on that address, and returns the bound address.</summary>
    public Task<IPEndPoint> ListenAsync(IPEndPoint endpoint, CancellationToken cancellationToken) =>
        _transport.StartAsync(endpoint, cancellationToken);

    public void SetConfiguration(QuorumConfiguration committed, QuorumConfiguration? lastSeen) =>
        _transport.SetConfiguration(committed, lastSeen);

    /// <summary>Sends a notification. Delivery is not guaranteed. Called on the event loop.</summary>
    public void Send(long sid, in ElectionNotification notification)
    {
        if (_held is null)
            _transport.Send(sid, notification);
        else
            _held[sid] = notification;
    }

    /// <summary>Runs an action on the event loop, unless a connection's peer may belong to another ensemble. Any thread may call it.</summary>
    public void UnlessForeign(PeerStream connection, Action action) => _loop!.PostToMember(peer =>
    {
        Take(peer);
        if (!_screen.MayBeForeign(connection))
            action();
    });

    /// <summary>Disconnects the members that a simulated partition blocks.</summary>
    public void CutBlocked() => _transport.CutBlocked();

    /// <inheritdoc/>
    public void Arrived() => _loop?.PostToMember(Take);

    /// <inheritdoc/>
    public void OpenFailed(long server, string reason) => _log.ElectionUnreachable(server, reason);

    /// <inheritdoc/>
    public void Refused(EndPoint? remote, string reason) => _log.ElectionRefused($"{remote}", reason);

    /// <inheritdoc/>
    public void Failed(Exception reason) => _loop?.Failed(reason);

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _heartbeat?.Dispose();
        _heartbeat = null;
        return _transport.DisposeAsync();
    }

    private void Take(ZabPeer peer)
    {
        while (_transport.TryTake(out ElectionArrival arrival))
        {
            if (arrival.Notification is { } notification)
                _screen.Receive(peer, arrival.Server, arrival.Sender!, notification);
            else
                peer.SetReachable(arrival.Server, arrival.IsReachable);
        }
    }
}
