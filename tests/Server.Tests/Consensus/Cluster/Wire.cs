using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Tests.Consensus.Cluster;

/// <summary>One direction of a simulated connection.</summary>
internal sealed class Pipe(SimulatedPeer from, SimulatedPeer to)
{
    public SimulatedPeer From { get; } = from;

    public SimulatedPeer To { get; } = to;

    /// <summary>Each item is a packet (a byte array) or a snapshot (a list of entries).</summary>
    public Queue<object> InFlight { get; } = new();
}

/// <summary>A connection between a learner and its leader.</summary>
internal sealed class Wire
{
    public Wire(SimulatedPeer learner, SimulatedPeer leader, long id)
    {
        AtLearner = new PeerLink(id, isIncoming: false) { Owner = this };
        AtLeader = new PeerLink(id, isIncoming: true) { Owner = this };
        Up = new Pipe(learner, leader);
        Down = new Pipe(leader, learner);
    }

    public InvariantChecker.LinkState CheckState { get; } = new();

    public PeerLink AtLearner { get; }

    public PeerLink AtLeader { get; }

    /// <summary>Learner to leader.</summary>
    public Pipe Up { get; }

    /// <summary>Leader to learner.</summary>
    public Pipe Down { get; }

    public bool LearnerSawClose { get; set; }

    public bool LeaderSawClose { get; set; }

    /// <summary>Whether new packets are dropped in both directions.</summary>
    public bool IsCut { get; set; }

    public bool IsClosed => LearnerSawClose && LeaderSawClose;

    public PeerLink LinkOf(SimulatedPeer peer) => peer == Up.From ? AtLearner : AtLeader;

    public Pipe OutOf(SimulatedPeer peer) => peer == Up.From ? Up : Down;

    public Pipe Into(SimulatedPeer peer) => peer == Up.From ? Down : Up;

    public bool SawClose(SimulatedPeer peer) => peer == Up.From ? LearnerSawClose : LeaderSawClose;

    public void Learn(SimulatedPeer peer)
    {
        if (peer == Up.From)
            LearnerSawClose = true;
        else
            LeaderSawClose = true;
    }

    /// <summary>Splits a peer's output into packets and clears it.</summary>
    public static List<byte[]> Split(FrameBuffer output)
    {
        List<byte[]> packets = [];
        ReadOnlySpan<byte> rest = output.WrittenSpan;
        while (QuorumPacketReader.TryRead(rest, int.MaxValue / 4, out QuorumPacketView view))
        {
            packets.Add(rest[..view.Length].ToArray());
            rest = rest[view.Length..];
        }

        Assert.True(rest.IsEmpty);
        output.Clear();
        return packets;
    }

    public static QuorumPacketView Parse(byte[] packet)
    {
        Assert.True(QuorumPacketReader.TryRead(packet, int.MaxValue / 4, out QuorumPacketView view));
        return view;
    }
}
