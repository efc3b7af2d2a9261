using Coordination.Protocol;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Rules;

/// <summary>Measures how long the ensemble takes to recover after the faults end.</summary>
internal sealed class RecoveryMeter(SimulatedCluster cluster)
{
    private long _healedAt;
    private Zxid _proposedBefore;
    private bool _isBack = true;

    /// <summary>
    /// Microseconds from healing until a new leader is established, which commits its history. Null if the previous leader continued,
    /// because the time of its next commit depends on the clients.
    /// </summary>
    public long? Outage { get; private set; }

    /// <summary>The highest number of elections that one server has entered since the run healed.</summary>
    public int Searches => cluster.Servers.Max(static server => server.Record.Searches);

    /// <summary>Records that all faults have healed.</summary>
    /// <param name="at">The time at which the last paused server resumes.</param>
    public void Healed(long at)
    {
        _healedAt = at;
        _proposedBefore = cluster.Rules.Proposals.Last;
        _isBack = false;
    }

    /// <summary>
    /// Records a commit. Only a proposal made after healing shows recovery, because the leader of an earlier one may have stopped.
    /// </summary>
    public void Committed(Zxid zxid) => _isBack |= zxid > _proposedBefore;

    public void EndOutage()
    {
        if (_isBack)
            return;
        _isBack = true;
        Outage = Math.Max(0, cluster.Now - _healedAt);
    }
}
