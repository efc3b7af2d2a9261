using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Consensus;
using Coordination.Server.Network;
using Coordination.Server.Network.Ensemble;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Peers;

/// <summary>The additional dependencies of a <see cref="ReplicaLoop"/> that runs an ensemble member.</summary>
internal sealed record MemberDependencies
{
    public required ILogStore Log { get; init; }

    public required IMemberStore Store { get; init; }

    /// <summary>The polling thread that runs the event loop, or null if the server uses the stream transport.</summary>
    public PollingThread? Poll { get; init; }

    public required LearnerTransportOptions Links { get; init; }

    /// <summary>The port on which followers serve observers, or 0.</summary>
    public int ObserverMasterPort { get; init; }

    /// <summary>Runs on the event loop when the member's role changes, or when it starts or stops serving clients.</summary>
    public Action<PeerStatus, bool>? StatusChanged { get; init; }

    /// <summary>Whether this member's checks of a voter currently fail.</summary>
    public Func<long, bool> IsVoterDown { get; init; } = static _ => false;

    public required NotificationSender Notify { get; init; }

    /// <summary>Persists the ensemble configuration. If null, a restarted member reverts to its initial configuration.</summary>
    public IConfigurationStore? Configurations { get; init; }

    /// <inheritdoc cref="EnsembleOptions.ForDialing"/>
    public Func<QuorumConfiguration, QuorumConfiguration> ForDialing { get; init; } = static list => list;

    /// <summary>Runs on the event loop when the committed or proposed member list changes.</summary>
    public Action<QuorumConfiguration, QuorumConfiguration?>? ConfigurationChanged { get; init; }

    /// <summary>The size limit for a packet's data and for a value in a snapshot.</summary>
    public required int MaxData { get; init; }
}
