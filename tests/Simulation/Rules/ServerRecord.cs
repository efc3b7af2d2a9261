using Coordination.Protocol;

namespace Coordination.Simulation.Rules;

/// <summary>The state that the invariant checks keep for a server between steps.</summary>
internal sealed class ServerRecord
{
    /// <summary>The durable accepted epoch at the last check.</summary>
    public int AcceptedEpoch { get; set; }

    /// <summary>The durable current epoch at the last check.</summary>
    public int CurrentEpoch { get; set; }

    /// <summary>The last epoch that the server has acknowledged to a leader with ACKEPOCH.</summary>
    public int Promised { get; set; }

    /// <summary>The number of committed entries in the server's tree; -1 until the server serves clients from that tree.</summary>
    public int Applied { get; set; } = -1;

    public int LedEpoch { get; set; }

    /// <summary>When the server became leader, in microseconds.</summary>
    public long LeadsSince { get; set; }

    public int ProposedEpoch { get; set; }

    /// <summary>The last zxid in the server's tree at the start of the current iteration.</summary>
    public long TreeBefore { get; set; }

    /// <summary>The number of elections that the server has entered since the faults ended, excluding those after a restart.</summary>
    public int Searches { get; set; }

    public void Stopped() => Applied = -1;
}

/// <summary>The state that the invariant checks keep for a quorum connection.</summary>
internal sealed class SentPackets
{
    /// <summary>The epoch that the leader proposed.</summary>
    public int Epoch { get; set; }

    /// <summary>The last zxid that the learner reported.</summary>
    public Zxid LearnerLast { get; set; }

    /// <summary>The last zxid sent to the learner.</summary>
    public Zxid Given { get; set; }

    /// <summary>The zxid in TRUNC; null if none was sent.</summary>
    public Zxid? CutAt { get; set; }

    /// <summary>The last zxid sent before NEWLEADER.</summary>
    public Zxid History { get; set; }

    /// <summary>Proposals that were sent but not committed.</summary>
    public Queue<Zxid> Open { get; } = new();

    public bool IsNewLeaderSent { get; set; }

    public bool IsHistoryAcknowledged { get; set; }

    /// <summary>Whether a snapshot is being sent, so that outgoing bytes must not be parsed as packets.</summary>
    public bool IsInSnapshot { get; set; }
}
