using Coordination.Protocol;

namespace Coordination.Server.Operations;

/// <summary>The ensemble state that a leader needs to validate a reconfiguration. Use it only during an event loop iteration.</summary>
internal interface ILedEnsemble
{
    QuorumConfiguration Committed { get; }

    /// <summary>Whether a reconfiguration is proposed but not yet committed.</summary>
    bool IsChanging { get; }

    /// <summary>Whether a quorum of a configuration's voters is connected, synchronized and acknowledging proposals.</summary>
    bool HasQuorumOf(QuorumConfiguration configuration);

    /// <summary>Whether all servers are known to be able to parse a configuration.</summary>
    bool CanAllRead(QuorumConfiguration configuration);
}
