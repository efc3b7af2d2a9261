using System.Net;
using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Simulation.Clients;

namespace Coordination.Simulation.Ensemble;

internal sealed class ClientConnections(SimulatedServer server, SimulatedCluster cluster)
{
    // A client that does not read is disconnected when its unsent output exceeds this many bytes.
    private const int MaxUnreadBytes = 1000;

    // Even under backpressure, a client with no request in flight may send a request of up to this many bytes.
    private const int SmallRequest = 256;

    private static readonly IPEndPoint ClientEndPoint = new(IPAddress.Loopback, 40_000);

    private readonly List<ClientWire> _clients = [];
    private long _lastClient;
    private bool _slowsWriters;

    private bool HasTooMuchInFlight => server.Replica!.BytesInFlight >= cluster.Plan.Memory?.InFlightBytes;

    public ClientWire Accept(SimulatedClient client)
    {
        ClientWire wire = new(client, server, new ClientLink(++_lastClient, ClientEndPoint));
        _clients.Add(wire);
        server.RunIteration(replica => replica.Accept(wire.Link));
        return wire;
    }

    /// <summary>Handles the arrival of a frame, or of the end of the stream, from a client.</summary>
    public void Arrived(ClientWire wire)
    {
        if (!wire.ToServer.TryDequeue(out byte[]? frame) || wire.IsClosedAtServer || !server.IsUp)
            return;

        // The end of the stream is queued after the frames, so the server sees it only after reading them.
        wire.Pipe.Enqueue(frame);
        PumpClients();
    }

    /// <summary>Delivers the frames that clients have sent over half-open connections.</summary>
    public void DeliverLateFrames()
    {
        foreach (ClientWire wire in _clients)
            wire.Client.SendLate(wire);
    }

    /// <summary>Drops all connections, because the server has stopped.</summary>
    public void Clear()
    {
        foreach (ClientWire wire in _clients)
            wire.IsClosedAtServer = true;
        _clients.Clear();
    }

    /// <summary>Passes queued frames to the replica until it applies backpressure.</summary>
    private void PumpClients()
    {
        while (server.IsUp && _clients.Exists(CanTake))
        {
            if (server.PausedUntil > cluster.Now)
            {
                server.Later(1, PumpClients);
                return;
            }

            Replica replica = server.Begin();
            for (int i = 0; i < _clients.Count; i++)
            {
                ClientWire wire = _clients[i];
                while (CanTake(wire))
                    Take(replica, wire);
            }

            _clients.RemoveAll(static wire => wire.IsClosedAtServer);
            server.End();
        }
    }

    private static void Take(Replica replica, ClientWire wire)
    {
        if (wire.Pipe.Dequeue() is { } frame)
        {
            replica.Receive(wire.Link, frame);
            return;
        }

        wire.IsClosedAtServer = true;
        replica.Disconnected(wire.Link);
    }

    private bool CanTake(ClientWire wire) =>
        wire.Pipe.Count > 0 && !wire.IsClosedAtServer && wire.Link is { AwaitsSession: false, IsHeld: false, Close: CloseReason.None }
        && (!HasTooMuchInFlight || (wire.Link.Outstanding == 0 && wire.Pipe.Peek() is not { Length: > SmallRequest }));

    public void ResumeWriters()
    {
        if (_slowsWriters && !HasTooMuchInFlight)
        {
            cluster.Probes.Hit("writer-slowed");
            server.Later(1, PumpClients);
        }

        _slowsWriters = HasTooMuchInFlight;
    }

    public void FlushClients(Replica replica)
    {
        List<ClientLink> dirty = replica.Outbox.Dirty;
        bool mayTake = false;
        for (int i = 0; i < dirty.Count; i++)
        {
            ClientLink link = dirty[i];
            link.IsDirty = false;
            int at = _clients.FindIndex(wire => ReferenceEquals(wire.Link, link));
            if (at < 0)
                continue;

            ClientWire wire = _clients[at];
            mayTake |= wire.Pipe.Count > 0;
            bool isUnread = link is { Close: CloseReason.None, Output.Length: > 0 } && wire.Client.ReadsFrom > cluster.Now;
            if (isUnread && link.Output.Length <= MaxUnreadBytes)
            {
                SendWhenRead(wire);
                continue;
            }

            if (isUnread)
                cluster.Probes.Hit("scenario-slow-reader-cut");
            else if (link.Output.Length > 0)
                Send(wire, link.Output.WrittenSpan.ToArray());
            link.Output.Clear();
            if (link.Close == CloseReason.None && !isUnread)
                continue;

            cluster.Trace.Add(cluster.Now, server.Sid, "closes client", link.SessionId, 0, link.Close.ToString());
            if (link.Close == CloseReason.SlowDisk)
                cluster.Probes.Hit("client-left-slow-disk");
            if (link.Close == CloseReason.SessionMovedAway)
                wire.Client.CheckMovedDisconnect(wire);
            wire.IsClosedAtServer = true;
            _clients.RemoveAt(at);
            Send(wire, null);
            replica.Disconnected(link);
        }

        dirty.Clear();
        if (mayTake)
            server.Later(1, PumpClients);
    }

    /// <summary>Holds the output until the client reads again, as a full socket buffer would.</summary>
    private void SendWhenRead(ClientWire wire)
    {
        if (wire.IsStuck)
            return;

        wire.IsStuck = true;
        server.Later(wire.Client.ReadsFrom - cluster.Now, () =>
        {
            wire.IsStuck = false;
            cluster.Probes.Hit("scenario-slow-reader-served");
            server.RunIteration(replica => replica.Outbox.MarkDirty(wire.Link));
        });
    }

    private void Send(ClientWire wire, byte[]? bytes)
    {
        if (wire.IsDead || wire.IsClosedAtClient)
            return;
        wire.ToClient.Enqueue(bytes);
        wire.LastAtClient = Math.Max(wire.LastAtClient + 1, cluster.Now + cluster.Network.Latency());
        cluster.Events.Add(wire.LastAtClient, new SimulatedEvent(EventKind.ClientArrival, null, wire));
    }
}
