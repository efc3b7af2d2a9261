using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Scenarios;

/// <summary>What happens in addition to the loss of the leader.</summary>
internal enum Complication
{
    None,

    /// <summary>Server 2, a voter, receives nothing from the leader after the proposal.</summary>
    VoterMissesChange,

    /// <summary>The server with the highest id, which most changes affect, receives nothing from the leader after the proposal.</summary>
    SubjectMissesChange,

    /// <summary>All servers lose power with the leader, and the others restart.</summary>
    Blackout,
}

/// <summary>
/// Kills the leader, server 1, at each step of one membership change. If the survivors are a quorum of both the old and the new members,
/// they must serve without it. Random runs cannot check that, because they restart every server after a reconfiguration.
/// </summary>
/// <remarks>Four consecutive seeds cover a kill and a power loss, each with and without observer masters.</remarks>
internal sealed record ChangeSweep(string Name, int Voters, int Observers, (long Sid, QuorumRole Role)[] Joining, long[] Leaving)
{
    private const long Victim = 1;
    private const QuorumRole Voter = QuorumRole.Participant;
    private const QuorumRole Observer = QuorumRole.Observer;
    private const string Completed = "scenario-change-completed";

    public static readonly ChangeSweep Promotion = new("promote an observer", 3, 1, [(4, Voter)], []);

    public static readonly ChangeSweep[] All =
    [
        Promotion,
        new("promote two observers", 3, 2, [(4, Voter), (5, Voter)], []),
        new("add a voter", 3, 0, [(4, Voter)], []),
        new("add two voters", 3, 0, [(4, Voter), (5, Voter)], []),
        new("add two voters to one", 1, 0, [(2, Voter), (3, Voter)], []),
        new("add an observer", 3, 0, [(4, Observer)], []),
        new("remove an observer", 3, 1, [], [4]),
        new("remove one of three voters", 3, 0, [], [3]),
        new("remove one of four voters", 4, 0, [], [4]),
        new("remove two of five voters", 5, 0, [], [4, 5]),
        new("remove the leader", 3, 0, [], [1]),
        new("demote a follower", 4, 0, [(4, Observer)], []),
        new("demote the leader", 3, 0, [(1, Observer)], []),
        new("replace a follower", 3, 0, [(4, Voter)], [3]),
        new("replace a follower by an observer", 3, 1, [(4, Voter)], [3]),
        new("replace the leader", 3, 0, [(4, Voter)], [1]),
        new("replace all voters", 3, 0, [(4, Voter), (5, Voter), (6, Voter)], [1, 2, 3]),
        new("swap the roles of a follower and an observer", 3, 1, [(3, Observer), (4, Voter)], []),
        new("swap the roles of the leader and an observer", 3, 1, [(1, Observer), (4, Voter)], []),
        new("move a follower", 3, 0, [(3, Voter)], []) { Moves = true },
        new("move the leader", 3, 0, [(1, Voter)], []) { Moves = true },
        Weighted("give a follower most of the weight", 3, "group.1=1:2:3", "weight.3=3"),
        Weighted("give a follower no weight", 4, "group.1=1:2:3:4", "weight.4=0"),
        Weighted("give the leader no weight", 3, "group.1=1:2:3", "weight.1=0"),
        Weighted("divide the voters into groups", 5, "group.1=1", "group.2=2", "group.3=3:4:5"),
    ];

    private bool Moves { get; init; }

    private string[] Hierarchy { get; init; } = [];

    private int Servers => Voters + Observers + Joining.Count(joining => joining.Sid > Voters + Observers);

    /// <summary>Runs one simulation for each step from the proposal until every member has its new role.</summary>
    /// <param name="stride">1 for every step, or more to skip steps.</param>
    /// <returns>A description of the first failure, or null.</returns>
    public string? Run(Complication complication, ulong seed, int stride = 1)
    {
        for (int step = 0; ; step += stride)
        {
            Scenario scenario = At(step, complication);
            RunResult result = scenario.Run(seed);
            if (result.Failure is not null)
                return $"{scenario}, seed {seed}: {result.Failure.Message} {result.Failure.InnerException}";
            if (result.Cluster.Probes.Hits.ContainsKey(Completed))
                return null;
        }
    }

    public Scenario At(int step, Complication complication) => new(
        $"{Name}, {complication}, step {step}",
        context => Execute(context, step, complication))
    {
        Adapt = plan => plan with
        {
            Reconfigures = true,
            Voters = Voters,
            Observers = Observers,
            Spares = Servers - Voters - Observers,
            ObserverMasters = plan.Seed % 4 >= 2,
            Clients = 2,
            ThinkTime = 200_000,
            Workload = plan.Workload with { Depth = 1 },
        },
    };

    private static ChangeSweep Weighted(string name, int voters, params string[] hierarchy) =>
        new(name, voters, 0, [.. Enumerable.Range(1, voters).Select(static sid => ((long)sid, Voter))], []) { Hierarchy = hierarchy };

    private static bool HasNewRole(SimulatedServer server, MemberList next) => next.RoleOf(server.Sid) is not { } role
        || (server.IsServing && server.Replica!.Ensemble!.Membership.Committed.Version == next.Since.Value
            && (role == Observer) == (server.Replica.Status.State == PeerState.Observing));

    private static bool Survives(MemberList members) => members.Quorum.IsHeldBy(
        members.Voters.Where(static sid => sid != Victim).Aggregate(default(VoterSet), (set, sid) => set.Union(members.Quorum.Only(sid))));

    private void Execute(ScenarioContext context, int step, Complication complication)
    {
        SimulatedCluster cluster = context.Cluster;
        MemberList old = cluster.Rules.Members.Present;
        MemberList next = Propose(context);
        long cutOff = complication switch
        {
            Complication.VoterMissesChange => 2,
            Complication.SubjectMissesChange => Servers,
            _ => 0,
        };
        if (cutOff != 0)
            context.Cut(Victim, cutOff);

        // A change that needs the disconnected server does not complete.
        long stalledAt = cutOff == 0 ? long.MaxValue : cluster.Now + (cluster.Plan.Tick * 250L);
        long last = cluster.Steps + step;
        bool IsComplete() => cluster.Now > stalledAt || Array.TrueForAll(cluster.Servers, server => HasNewRole(server, next));
        context.Until("the change completes", () => cluster.Steps >= last || IsComplete());
        if (IsComplete())
            cluster.Probes.Hit(Completed);

        int leaders = cluster.Rules.Leaders;
        StopLeader(context, complication);
        context.Heal();
        if (Survives(old) && Survives(next))
            cluster.Faults.Lost.Add(Victim);
        else
            context.TryUntil(() => cluster.Rules.Leaders > leaders, ticks: 10);
    }

    private MemberList Propose(ScenarioContext context)
    {
        context.Cast(0, 2, 0, OperationKind.Create, OperationKind.SetData);
        context.Begin([.. context.Cluster.Servers.Select(static server => server.Sid)]);
        context.MakeLead(Victim);
        Membership membership = context.Server(Victim).Replica!.Ensemble!.Membership;
        context.Cluster.Clients[0].Wanted = new(Joining, Leaving, ReplacesAll: Hierarchy.Length > 0, -1) { Moves = Moves, Hierarchy = Hierarchy };
        context.Until("the change is proposed", () => membership.Proposed is not null);
        context.AskForNothing();
        return MemberList.Of(membership.Proposed!);
    }

    private void StopLeader(ScenarioContext context, Complication complication)
    {
        if (complication != Complication.Blackout)
        {
            context.Cluster.Faults.Stop(context.Server(Victim), isPower: context.Cluster.Plan.Seed % 2 == 0);
            return;
        }

        for (long sid = Victim; sid <= Servers; sid++)
            context.LosePower(sid);
        for (long sid = Victim + 1; sid <= Servers; sid++)
            context.Start(sid);
    }
}
