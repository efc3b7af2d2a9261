using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Replication;

namespace Coordination.Simulation.Ensemble;

/// <content>Connections to other servers.</content>
internal sealed partial class SimulatedServer
{
    /// <summary>Whether a snapshot is partly received.</summary>
    public bool IsTakingSnapshot => _received is { Reception.HasAll: false };

    /// <summary>Accepts a learner's connection.</summary>
    public void Accept(PeerEnd end)
    {
        end.IsOpen = true;
        Turn(replica => replica.Ensemble!.LearnerArrived(end.Link));
    }

    /// <summary>Reports that the connection to the leader is established.</summary>
    public void Reach(PeerEnd end)
    {
        end.IsOpen = true;
        Turn(replica => replica.Ensemble!.LeaderReached(end.Link));
    }

    /// <summary>Handles bytes from a peer, or the end of the stream.</summary>
    public void Arrived(PeerEnd end, Piece piece)
    {
        if (piece.Bytes is not { } bytes)
        {
            Lose(end);
            return;
        }

        ReportUnsent(end.Other);
        bytes.CopyTo(end.Received.GetSpan(bytes.Length));
        end.Received.Advance(bytes.Length);
        Replica replica = Begin();
        TakeAll(end, replica.Ensemble!);
        End();
    }

    /// <summary>Reports a lost connection to the replica.</summary>
    public void Lose(PeerEnd end)
    {
        if (end.IsOver)
            return;
        Forget(end);
        Turn(replica => replica.Ensemble!.Lost(end.Link));
    }

    /// <summary>Processes complete packets and snapshot bytes until the link closes.</summary>
    private void TakeAll(PeerEnd end, ZabPeer peer)
    {
        ReadOnlySpan<byte> rest = end.Received.WrittenSpan;
        while (!end.IsOver && end.Link.Close == LinkCloseReason.None && !rest.IsEmpty)
        {
            if (end.Reception is { HasAll: false } reception)
            {
                rest = rest[reception.Take(rest)..];
                reception.ProgressAt = _world.Now;
                if (reception.HasAll)
                    Later(1 + _chance.Below(_world.Plan.SyncLatency), () => Load(end, reception));
                continue;
            }

            if (!QuorumPacketReader.TryRead(rest, QuorumPacket.DefaultMaxData, out QuorumPacketView packet))
                break;

            _world.Rules.PacketReceived(this, packet);
            if (packet.Type != QuorumPacketType.Ping)
                PacketReceived?.Invoke(packet.Type, packet.Zxid);
            peer.Receive(end.Link, packet);
            if (packet.Type == QuorumPacketType.Snapshot && peer.Outbox.Transfers.Exists(
                order => order.Kind == TransferKind.LoadSnapshot && ReferenceEquals(order.Link, end.Link)))
            {
                _received = end;
                end.Reception = new SnapshotReception(packet.Zxid) { ProgressAt = _world.Now };
                Watch(end, end.Reception);
            }

            rest = rest[packet.Length..];
        }

        // Move the unprocessed bytes to the start of the buffer.
        byte[] kept = rest.ToArray();
        end.Received.Clear();
        kept.CopyTo(end.Received.GetSpan(Math.Max(1, kept.Length)));
        end.Received.Advance(kept.Length);
    }

    /// <summary>Closes the connection if the snapshot transfer stalls.</summary>
    private void Watch(PeerEnd end, SnapshotReception reception)
    {
        long limit = _world.Plan.Tick * 10_000L;
        Later(limit, () =>
        {
            if (end.IsOver || reception.HasAll || !ReferenceEquals(end.Reception, reception))
                return;
            if (_world.Now - reception.ProgressAt < limit)
            {
                Watch(end, reception);
                return;
            }

            _world.Probes.Hit("snapshot-stopped-coming");
            End(end);
        });
    }

    private void Load(PeerEnd end, SnapshotReception reception)
    {
        if (end.IsOver || end.Link.Close != LinkCloseReason.None || !ReferenceEquals(end.Reception, reception))
            return;
        reception.Load();
        Turn(replica => replica.Ensemble!.SnapshotLoaded(end.Link, reception.Identity));
    }

    private void Flush(PeerEnd end)
    {
        Send(end);
        if (end.Link is { Close: LinkCloseReason.TooSlow, Unsent: > 0 } && !end.IsOver)
            _world.Probes.Hit("slow-learner-dropped");
        if (end.Link.Close != LinkCloseReason.None)
            End(end);
    }

    private void Send(PeerEnd end)
    {
        FrameBuffer output = end.Link.Output;
        if (output.Length > 0 && !end.IsOver)
        {
            if (end.Transfer is null)
                _world.Rules.PacketsSent(this, end);
            else
                _world.Rules.TransferSent(this, end);
            _world.Network.Send(end.Other, output.WrittenSpan);
            if (end.Transfer is not null)
                end.Other.TransferArrivesAt = end.Other.LastArrival;
            ReportUnsent(end);
        }

        output.Clear();
    }

    /// <summary>
    /// With a memory budget, bytes count as unsent until they arrive, as with a tiny socket buffer. Transfers do not count, because the real
    /// host produces them only as fast as the socket takes them.
    /// </summary>
    private void ReportUnsent(PeerEnd sender)
    {
        PeerEnd receiver = sender.Other;
        if (_world.Plan.Memory is not null && !sender.IsOver)
            sender.Link.Unsent = receiver.Incoming.Sum(piece => piece.ArrivesAt > receiver.TransferArrivesAt ? piece.Bytes?.Length ?? 0 : 0);
    }

    /// <summary>Closes this end. The core is notified in a later iteration, because one may be running now.</summary>
    private void End(PeerEnd end)
    {
        if (end.IsOver)
            return;
        Forget(end);
        _world.Network.SendEnd(end.Other);
        Later(1, () => Turn(replica => replica.Ensemble!.Lost(end.Link)));
    }

    private void Forget(PeerEnd end)
    {
        end.IsOver = true;
        end.Transfer?.Dispose();
        end.Transfer = null;
        end.Link.Output.Clear();
        if (end.Reception is { HasAll: false })
            end.Reception = null;
    }

    private void CarryOut(in NetworkOrder order)
    {
        if (order.Kind == NetworkOrderKind.Notify)
        {
            _world.Rules.VoteSent(this, order.Notification);
            _world.Network.Notify(this, order.Sid, order.Notification);
            return;
        }

        TryConnect(order.Sid, ++_connecting, 0, order.Kind == NetworkOrderKind.ConnectAsObserver);
    }

    /// <summary>Whether the committed or the latest configuration has a server's address.</summary>
    private bool Knows(long sid)
    {
        Membership membership = Replica!.Ensemble!.Membership;
        return membership.LastSeen.Find(sid) is not null || membership.Committed.Find(sid) is not null;
    }

    private void TryConnect(long sid, int attempt, int tries, bool asObserver)
    {
        const int Tries = 4;
        Later(2 * _world.Network.Latency(), () =>
        {
            if (attempt != _connecting)
                return;

            SimulatedServer leader = _world.Server(sid);
            if (leader.IsUp && _world.Network.ReachesQuorumPort(Sid, sid) && Knows(sid))
                _world.Network.Connect(this, leader, asObserver);
            else if (tries < Tries)
                Later(_world.Plan.Tick * 200L, () => TryConnect(sid, attempt, tries + 1, asObserver));
            else
                Turn(replica => replica.Ensemble!.LeaderUnreachable(sid));
        });
    }
}
