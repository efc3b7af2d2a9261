using Coordination.Protocol;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation;

/// <summary>The final checks of every run: heals all faults, requires progress, and compares every tree with the model.</summary>
internal sealed class FinalChecks(SimulatedCluster cluster)
{
    /// <summary>Ends all faults, and requires that a leader is elected, all members serve and all clients get responses in time.</summary>
    /// <param name="mayLose">Whether a minority may stay down permanently.</param>
    public void Heal(bool mayLose)
    {
        cluster.Faults.End(mayLose);
        cluster.Rules.Recovery.Healed(ResumesAt);
        long tick = cluster.Plan.Tick * 1000L;
        int leaders = cluster.Rules.Leaders;

        long slowness = cluster.Plan.Slowness;
        Until((tick * 60) + slowness, "L1", "a leader is elected and all members serve", () => IsWhole());

        // The longest acceptable outage. A follower detects a silent leader after syncLimit, and the leader detects its lost quorum one
        // tick later. A synchronizing follower needs initLimit, and an election may wait another initLimit for a member with a longer log.
        // A reconfiguration adds time, because the candidates can change with each five-second election round.
        long limit = (tick * (cluster.Plan.SyncLimit + 1 + (2 * RunPlan.InitLimit))) + slowness + (cluster.Plan.Reconfigures ? 10_000_000 : 0);
        if (cluster.Rules.Recovery.Outage > limit)
            throw new ViolationException("L1", $"the first commit came {cluster.Rules.Recovery.Outage / 1000} ms after healing; the limit is {limit / 1000} ms");
        foreach (SimulatedClient client in cluster.Clients)
            client.ExpectProgress();
        long deadline = (tick * 60) + 10_000_000 + (cluster.Plan.LinkLatency * 1000L);
        Until(deadline, "L1", "every client gets replies", () => Array.TrueForAll(cluster.Clients, static client => client.Progress > 1));
        if (cluster.Rules.Leaders - leaders > 3 && cluster.Plan.CounterLimit > 1_000_000)
            throw new ViolationException("L2", $"{cluster.Rules.Leaders - leaders} leaders were established after all faults had healed");
    }

    /// <summary>Stops the clients, waits until the ensemble is idle, and compares every tree with the model.</summary>
    public void Compare()
    {
        foreach (SimulatedClient client in cluster.Clients)
            client.Stop();
        long deadline = (cluster.Plan.Tick * 60_000L) + 20_000_000;
        Until(deadline, "L1", "everything settles", () => IsWhole() && Array.TrueForAll(cluster.Clients, static client => client.IsQuiet)
            && Array.TrueForAll(cluster.Servers, server => !server.IsServing || server.Replica!.LastProcessed == cluster.Committed.Last));
        foreach (SimulatedServer server in cluster.Servers)
        {
            if (server.IsServing)
                Rules.TreeComparison.Run(server, cluster.Model);
        }
    }

    /// <summary>The time at which the last paused server or delayed disk resumes.</summary>
    private long ResumesAt => Math.Max(cluster.Now, cluster.Servers.Max(static server => server.HeldUpUntil));

    /// <summary>
    /// Runs until a condition holds. The timeout starts when all servers have resumed, because a paused server keeps its old state and may
    /// still look like a serving leader.
    /// </summary>
    private void Until(long deadline, string rule, string what, Func<bool> condition)
    {
        long bound = ResumesAt + deadline;
        while (!condition())
        {
            if (cluster.Now > bound)
                throw new ViolationException(rule, $"timed out waiting until {what}\n  {cluster.Describe()}\n  {Clients()}");
            cluster.RunUntil(cluster.Now + (cluster.Plan.Tick * 100L));
        }
    }

    private string Clients() => string.Join("\n  ", cluster.Clients.Select(static client => client.ToString()));

    /// <summary>Whether a voter leads and all members follow it in their configured roles. Non-members are ignored.</summary>
    private bool IsWhole()
    {
        Rules.MemberList members = cluster.Rules.Members.Present;
        if (cluster.Leader is not { } leader || members.RoleOf(leader.Sid) != QuorumRole.Participant)
            return false;
        foreach ((long sid, QuorumRole role) in members.Roles)
        {
            SimulatedServer server = cluster.Server(sid);
            if (cluster.Faults.Lost.Contains(sid) || server.Condition.IsForeign)
                continue;
            if (!server.IsServing || server.Replica!.Status.Epoch != leader.Replica!.Status.Epoch
                || (role == QuorumRole.Observer) != (server.Replica.Status.State == PeerState.Observing))
                return false;
        }

        return true;
    }
}
