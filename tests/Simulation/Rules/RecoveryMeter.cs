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
    /// The microseconds from the end of the faults until a new leader is established. Null if the previous leader stayed in place, because
    /// the time of its next commit depends on the clients.
    /// </summary>
    public long? Outage { get; private set; }

    /// <summary>The highest number of elections that any one server has entered since the faults ended.</summary>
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
    /// Records a commit. Only an entry proposed after the faults ended proves recovery, because the leader that proposed an older entry may
    /// have stopped since.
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
