using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Storage;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Disk;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Scenarios;

/// <summary>The actions available to a scenario. A wait that times out throws a <see cref="ViolationException"/>.</summary>
internal sealed class ScenarioContext(SimulatedCluster cluster)
{
    public SimulatedCluster Cluster { get; } = WithWriter(cluster);

    /// <summary>The leader's id; 0 if there is none.</summary>
    public long Leader => Cluster.Leader?.Sid ?? 0;

    private long Tick => Cluster.Plan.Tick * 1000L;

    public SimulatedServer Server(long sid) => Cluster.Server(sid);

    /// <summary>A server's durable accepted epoch.</summary>
    public int PromisedBy(long sid) => Server(sid).DurableEpoch(EpochFiles.AcceptedName);

    /// <summary>Starts the given servers (all members by default) and the clients, and waits until the servers serve.</summary>
    public void Begin(params ReadOnlySpan<long> sids)
    {
        foreach (SimulatedServer server in Cluster.Servers)
        {
            if (sids.IsEmpty ? Cluster.Configuration.Find(server.Sid) is not null : sids.Contains(server.Sid))
                server.Start();
        }

        foreach (SimulatedClient client in Cluster.Clients)
            client.Start();
        UntilAllServe();
    }

    public void Pass(int ticks) => Cluster.RunUntil(Cluster.Now + (Tick * ticks));

    /// <summary>Runs until a condition holds, or throws after the given number of ticks.</summary>
    public void Until(string what, Func<bool> isSo, int ticks = 150)
    {
        if (!TryUntil(isSo, ticks))
            throw new ViolationException("scenario", $"timed out waiting until {what}\n  {Cluster.Describe()}");
    }

    /// <summary>Runs until a condition holds or <paramref name="ticks"/> have passed, and returns whether the condition holds.</summary>
    public bool TryUntil(Func<bool> isSo, int ticks)
    {
        long limit = Cluster.Now + (Tick * ticks);
        while (!isSo())
        {
            if (Cluster.Now > limit)
                return false;
            Cluster.Step();
        }

        return true;
    }

    /// <summary>Waits for progress that must happen despite an ongoing fault. The timeout allows for slow disks and links.</summary>
    public void Require(string what, Func<bool> isSo)
    {
        if (!TryUntil(isSo, 60 + (int)(Cluster.Plan.Slowness / Tick)))
            throw new ViolationException("L5", $"timed out waiting until {what}\n  {Cluster.Describe()}");
    }

    public void RequireAllToServe() => Require("every running member serves", AllServe);

    /// <summary>Requires that a new leader is established, and returns in the same step.</summary>
    public SimulatedServer RequireNextLeader() => RequireLeaderAfter(Cluster.Rules.Leaders);

    /// <summary>Waits until more than <paramref name="leaders"/> leaders have been established, and returns the latest.</summary>
    public SimulatedServer RequireLeaderAfter(int leaders)
    {
        Require("a quorum that can communicate elects a leader", () => Cluster.Rules.Leaders > leaders);
        return Cluster.Servers.MaxBy(static server => server.Record.LedEpoch)!;
    }

    public bool IsQuorumWithout(params long[] sids)
    {
        Quorum quorum = Cluster.Rules.Members.Present.Quorum;
        VoterSet others = default;
        foreach (long sid in quorum.Voters)
            others = sids.Contains(sid) ? others : others.Union(quorum.Only(sid));
        return quorum.IsHeldBy(others);
    }

    public void UntilAllServe() => Until("every running member serves", AllServe);

    /// <summary>Waits until <paramref name="count"/> more entries are committed.</summary>
    public void Commit(int count)
    {
        long wanted = Cluster.Commits + count;
        Until($"{count} more entries are committed", () => Cluster.Commits >= wanted, 150 + count);
    }

    /// <summary>Transfers leadership until the given server leads.</summary>
    public void MakeLead(long sid)
    {
        UntilAllServe();
        while (Leader != sid)
        {
            Cluster.Leader!.RunIteration(replica => replica.Ensemble!.TransferLeadershipTo(sid));
            Pass(5);
            UntilAllServe();
        }
    }

    /// <summary>Kills and restarts the leader, and requires that every member then serves under a new leader.</summary>
    public void RestartLeader()
    {
        RequireAllToServe();
        long leader = Leader;
        Kill(leader);
        Start(leader);
        RequireAllToServe();
    }

    public DiskCopy CopyDisk(long sid)
    {
        Until("the server's disk is idle", () => !Server(sid).IsDiskBusy);
        return Server(sid).CopyDisk();
    }

    public void Start(long sid) => Server(sid).Start();

    /// <summary>Starts a server, and cuts its power at the given disk operation.</summary>
    /// <returns>True if power failed; false if the server started before that operation.</returns>
    public bool TryStartUntil(long sid, int operation, double survival)
    {
        SimulatedServer server = Server(sid);
        server.Disk.CrashAt = server.Disk.Operations + operation;
        try
        {
            server.Start();
            server.Disk.CrashAt = 0;
            return false;
        }
        catch (SimulatedCrashException)
        {
            Cluster.Faults.Stop(server, isPower: true, new PowerLoss(null, survival));
            return true;
        }
    }

    public void Kill(long sid) => Cluster.Faults.Stop(Server(sid), isPower: false);

    /// <summary>Cuts a machine's power. See <see cref="PowerLoss"/> for the parameters.</summary>
    public void LosePower(long sid, int? operations = null, double survival = 0.5) =>
        Cluster.Faults.Stop(Server(sid), isPower: true, new PowerLoss(operations, survival));

    /// <summary>Cuts both directions between two servers.</summary>
    public void Cut(long one, long other)
    {
        Cluster.Network.Cut(one, other);
        Cluster.Network.Cut(other, one);
    }

    /// <summary>Partitions a server from all other servers. Clients can still reach it.</summary>
    public void Isolate(long sid)
    {
        foreach (SimulatedServer other in Cluster.Servers)
            Cut(sid, other.Sid);
    }

    public void Heal() => Cluster.Network.Heal();

    /// <summary>
    /// Adds a voter, removes a member, or both; an id of 0 means none. Retries until all serving members apply the change.
    /// </summary>
    public void ChangeMembers(long joining = 0, long leaving = 0)
    {
        MemberHistory members = Cluster.Rules.Members;
        if (joining != 0 && !Server(joining).IsUp)
            Start(joining);
        AskForMembers(joining == 0 ? [] : [(joining, QuorumRole.Participant)], leaving == 0 ? [] : [leaving]);
        Until("the members have changed", () => (joining == 0 || members.Present.RoleOf(joining) == QuorumRole.Participant)
            && (leaving == 0 || members.Present.RoleOf(leaving) is null)
            && Array.TrueForAll(Cluster.Servers, server => server.Replica is not { IsServing: true, Ensemble.Membership.Committed.Version: var known }
                || known == members.Present.Since.Value));
        AskForNothing();
    }

    /// <summary>Makes the first client request a reconfiguration repeatedly.</summary>
    public void AskForMembers((long Sid, QuorumRole Role)[] joining, long[] leaving) =>
        Cluster.Clients[0].Wanted = new MemberChange(joining, leaving, ReplacesAll: false, -1);

    /// <summary>Stops the first client's reconfiguration requests.</summary>
    public void AskForNothing() => Cluster.Clients[0].Wanted = null;

    /// <summary>Restricts a range of clients to the given operations and to one server (0 for any).</summary>
    public void Cast(int from, int count, long home, params ReadOnlySpan<OperationKind> kinds)
    {
        foreach (SimulatedClient client in Cluster.Clients.AsSpan(from, count))
        {
            client.Home = home;
            client.Weights = WorkloadRates.Only(kinds);
        }
    }

    private bool AllServe() => Cluster.Leader is { } leader && Array.TrueForAll(
        Cluster.Servers,
        server => !server.IsUp || server.Condition.IsForeign || (server.IsServing && server.Replica!.Status.Epoch == leader.Replica!.Status.Epoch));

    /// <summary>Ensures that at least one client writes, because scenarios wait for commits and a seed may produce only readers.</summary>
    private static SimulatedCluster WithWriter(SimulatedCluster cluster)
    {
        if (Array.TrueForAll(cluster.Clients, static client => client.Weights is not null))
            cluster.Clients[^1].Weights = null;
        return cluster;
    }
}
