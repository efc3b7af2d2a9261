using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Consensus;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network.Ensemble;

namespace Coordination.Server.Runtime.Peers;

/// <summary>Sends a notification on an election connection. It does not block, and delivery is not guaranteed.</summary>
internal delegate void NotificationSender(long sid, in ElectionNotification notification);

internal sealed record PeerIODependencies
{
    public required ZabPeer Peer { get; init; }

    public required IMemberState State { get; init; }

    public required IMemberStore Store { get; init; }

    /// <summary>Accepts connections on the quorum port, and opens the connection to the leader.</summary>
    public required LearnerTransport Transport { get; init; }

    /// <summary>The port on which followers serve observers, or 0.</summary>
    public int ObserverMasterPort { get; init; }

    public required NotificationSender Notify { get; init; }

    /// <summary>Blocks connections to other members, to simulate a network partition.</summary>
    public LinkGate Gate { get; init; } = new();

    public required ServerLog Log { get; init; }

    /// <summary>Posts an input to the event loop from any thread.</summary>
    public required Action<LoopInput> Post { get; init; }

    public IConfigurationStore? Configurations { get; init; }

    /// <inheritdoc cref="EnsembleOptions.ForDialing"/>
    public Func<QuorumConfiguration, QuorumConfiguration> ForDialing { get; init; } = static list => list;

    /// <summary>Runs on the event loop when the committed or proposed member list changes.</summary>
    public Action<QuorumConfiguration, QuorumConfiguration?>? ConfigurationChanged { get; init; }

    /// <summary>The size limit for a packet's data and for a value in a snapshot.</summary>
    public int MaxData { get; init; } = QuorumPacket.DefaultMaxData;
}
