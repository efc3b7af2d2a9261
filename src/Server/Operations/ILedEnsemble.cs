using Coordination.Protocol;

namespace Coordination.Server.Operations;

/// <summary>The ensemble state that a leader needs to validate a reconfiguration. Used only within a loop iteration.</summary>
internal interface ILedEnsemble
{
    /// <summary>The committed configuration.</summary>
    QuorumConfiguration Committed { get; }

    /// <summary>Whether a reconfiguration is proposed but not yet committed.</summary>
    bool IsChanging { get; }

    /// <summary>Whether a quorum of these voters is connected to this leader, synchronized and acknowledging proposals.</summary>
    bool HasQuorumOf(QuorumConfiguration configuration);
}
