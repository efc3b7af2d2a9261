using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Scenarios;

internal static class MemberScenarios
{
    /// <summary>Fails if a removed leader keeps leading, or if no other member takes over.</summary>
    public static readonly Scenario LeaderLeaves = new("The leader is removed and added again", static context =>
    {
        context.Begin();
        for (int i = 0; i < 6; i++)
        {
            long left = context.Leader;
            context.ChangeMembers(leaving: left);
            context.Until("another member leads", () => context.Leader != 0 && context.Leader != left);
            context.Commit(5);
            context.ChangeMembers(joining: left);
            context.UntilAllServe();
        }
    })
    {
        Adapt = Changing,
        CoverageProbes = ["reconfig-Ok"],
    };

    /// <summary>Fails if a member that was removed while it was down causes an election or leads alone.</summary>
    public static readonly Scenario RemovedWhileAway = new("A member that was removed while down causes no election", static context =>
    {
        context.Begin();
        for (int i = 0; i < 6; i++)
        {
            long away = 1 + (i % 3);
            context.Kill(away);
            context.Until("the other members elect a leader", () => context.Leader != 0);
            context.ChangeMembers(leaving: away);
            int leaders = context.Cluster.Rules.Leaders;
            context.Start(away);
            context.Pass(60);
            context.Commit(5);
            if (context.Cluster.Rules.Leaders != leaders)
                throw new ViolationException("L3", $"{away} was removed, but its restart caused an election: {context.Cluster.Describe()}");
            context.ChangeMembers(joining: away);
            context.UntilAllServe();
        }
    })
    {
        Adapt = Changing,
        CoverageProbes = ["reconfig-Ok"],
    };

    /// <summary>Fails if the former members form a second ensemble.</summary>
    public static readonly Scenario AllReplaced = new("All members are replaced, and the old ones restart", static context =>
    {
        context.Begin();
        for (long sid = 1; sid <= 3; sid++)
        {
            context.ChangeMembers(joining: sid + 3);
            if (sid == 2)
                context.Kill(sid);
            context.ChangeMembers(leaving: sid);
        }

        context.Until("a new member leads", () => context.Leader > 3);
        for (long sid = 1; sid <= 3; sid++)
        {
            if (context.Server(sid).IsUp)
                context.Kill(sid);
        }

        context.Commit(5);
        for (long sid = 4; sid <= 6; sid++)
        {
            for (long old = 1; old <= 3; old++)
                context.Cut(sid, old);
        }

        for (long sid = 1; sid <= 3; sid++)
            context.Start(sid);
        context.Pass(60);
        if (context.Leader <= 3)
            throw new ViolationException("Z1", $"former members have elected their own leader: {context.Cluster.Describe()}");
        context.Commit(5);
        context.Heal();
        context.Pass(20);
    })
    {
        Adapt = static plan => Changing(plan) with { Spares = 3 },
        CoverageProbes = ["reconfig-Ok", "stranger-started"],
    };

    /// <summary>Fails if a reconfiguration that reached only some disks is forgotten or partly applied (ZOOKEEPER-1324).</summary>
    public static readonly Scenario ChangeCutShort = new("The leader loses power during a reconfiguration", static context =>
    {
        context.Cast(1, 3, 0, OperationKind.Create, OperationKind.SetData);
        context.Begin();
        context.Start(4);
        for (int i = 0; i < 16; i++)
        {
            SimulatedServer leader = context.Server(context.Leader);
            long other = 1 + ((leader.Sid + (i % 3)) % 4);
            bool leaves = context.Cluster.Rules.Members.Present.RoleOf(other) is not null && context.Cluster.Rules.Members.Present.Voters.Length > 2;
            context.AskForMembers(leaves ? [] : [(other, i % 4 == 3 ? QuorumRole.Observer : QuorumRole.Participant)], leaves ? [other] : []);

            // The wait needs a deadline, because the leader never proposes a reconfiguration that would have no quorum.
            long deadline = context.Cluster.Now + (context.Cluster.Plan.Tick * 20_000L);
            context.Until("a reconfiguration is proposed", () => leader.Replica is { Ensemble.Membership.Proposed: not null } || context.Cluster.Now > deadline);
            if (leader.Replica is { Ensemble.Membership.Proposed: not null })
                context.Cluster.Probes.Hit("scenario-change-cut-short");
            context.LosePower(leader.Sid, i % 8);
            context.Pass(i % 5);
            context.Start(leader.Sid);
            context.AskForNothing();
            context.Until("a member leads", () => context.Leader != 0);
            context.Commit(3);
        }
    })
    {
        Adapt = static plan => Changing(plan) with { Spares = 1 },
        CoverageProbes = ["reconfig-Ok", "scenario-change-cut-short"],
    };

    /// <summary>Fails if a reconfiguration waits forever for a member that does not know yet that it has become an observer.</summary>
    public static readonly Scenario CountedOnAnObserver = new("A reconfiguration does not wait for a demoted voter", static context =>
    {
        context.Begin();
        context.MakeLead(1);
        context.Server(3).Pause(context.Cluster.Now + (context.Cluster.Plan.Tick * 3000L));
        context.AskForMembers([(3, QuorumRole.Observer)], []);
        context.Until("server 3 is an observer", () => context.Cluster.Rules.Members.Present.RoleOf(3) == QuorumRole.Observer);
        context.AskForMembers([(3, QuorumRole.Participant)], [2]);
        context.Pass(10);
        context.AskForNothing();
        context.UntilAllServe();
        context.Commit(5);
    })
    {
        Adapt = Changing,
        CoverageProbes = ["reconfig-Ok", "reconfig-NewConfigNoQuorum"],
    };

    /// <summary>
    /// Fails if an election stalls because a new voter is in another election round and does not know yet that it is a voter.
    /// </summary>
    public static readonly Scenario UnawareNewVoter = new("An election needs a new voter that does not know its role yet", static context =>
    {
        context.Begin();
        context.MakeLead(1);
        context.ChangeMembers(leaving: 2);
        context.ChangeMembers(leaving: 3);
        context.UntilAllServe();
        context.Cluster.Network.Cut(1, 2);
        context.AskForMembers([(2, QuorumRole.Participant)], []);
        SimulatedServer leader = context.Server(1);
        context.Until("the leader has logged the reconfiguration", () =>
            leader.Replica!.Ensemble!.Membership.Proposed is { Version: var version } && leader.Shadow.Durable.Value >= version);
        context.Kill(1);
        context.Kill(2);
        context.AskForNothing();
        context.Heal();
        context.Start(2);
        context.Pass(2);
        context.Start(1);
        context.UntilAllServe();
        context.Commit(3);
    })
    {
        Adapt = Changing,
        CoverageProbes = ["reconfig-Ok"],
    };

    /// <summary>
    /// Fails if only voters of the old configuration may lead during a reconfiguration. No leader could be elected then, because the only
    /// old voter has a shorter log than the new voters, so they never follow it.
    /// </summary>
    public static readonly Scenario NewVotersHaveMore = new("The new voters have longer logs than the last old voter", static context =>
    {
        context.Cast(1, 11, 1, OperationKind.SetData, OperationKind.Create);
        context.Begin();
        context.MakeLead(1);
        context.ChangeMembers(leaving: 2);
        context.ChangeMembers(leaving: 3);
        context.UntilAllServe();
        context.AskForMembers([(2, QuorumRole.Participant), (3, QuorumRole.Participant)], []);
        context.Until("the reconfiguration is proposed", () => context.Server(1).Replica!.Ensemble!.Membership.Proposed is not null);
        context.Cluster.Network.Cut(2, 1);
        context.Cluster.Network.Cut(3, 1);
        ShadowLog mine = context.Server(1).Shadow;
        context.Until("the leader has logged the reconfiguration", () => mine.Durable.Value >= context.Server(1).Replica!.Ensemble!.Membership.LastSeen.Version);
        context.Server(1).DelayDisk(context.Cluster.Plan.Tick * 5000L);
        context.Until("both new voters have longer logs", () => context.Server(2).Shadow.Durable > mine.Durable && context.Server(3).Shadow.Durable > mine.Durable);
        context.LosePower(1, 0, survival: 0);
        context.AskForNothing();
        context.Heal();
        context.Pass(2);
        context.Start(1);
        context.UntilAllServe();
        context.Commit(3);
    })
    {
        Adapt = static plan => Changing(plan) with { Clients = 12, ThinkTime = 50_000, SyncLatency = 2000 },
        CoverageProbes = ["reconfig-Ok"],
    };

    /// <summary>Fails if a new voter cannot be elected without an old voter that has missed the reconfiguration.</summary>
    public static readonly Scenario UnawareOldVoter = new("New voters are ahead of one old voter, and the other missed the reconfiguration", static context =>
    {
        context.Cast(1, 11, 1, OperationKind.SetData, OperationKind.Create);
        context.Begin(1, 2, 3, 4);
        context.MakeLead(1);
        context.ChangeMembers(leaving: 2);
        context.UntilAllServe();
        context.AskForMembers([(2, QuorumRole.Participant), (4, QuorumRole.Participant)], []);
        Membership leaders = context.Server(1).Replica!.Ensemble!.Membership;
        context.Until("the reconfiguration is proposed", () => leaders.Proposed is not null);
        context.Cut(1, 3);
        context.Kill(3);
        ShadowLog mine = context.Server(1).Shadow;
        context.Until("the leader has logged the reconfiguration", () => mine.Durable.Value >= leaders.LastSeen.Version);
        context.Server(1).DelayDisk(context.Cluster.Plan.Tick * 5000L);
        context.Pass(1);
        if (context.Server(2).Shadow.Durable > mine.Durable && context.Server(4).Shadow.Durable > mine.Durable)
            context.Cluster.Probes.Hit("scenario-new-voters-have-more");
        context.LosePower(1, 0, survival: 0);
        context.AskForNothing();
        context.Heal();
        context.Start(3);
        context.Start(1);
        context.UntilAllServe();
        context.Commit(3);
    })
    {
        Adapt = static plan => Changing(plan) with { Spares = 1, Clients = 12, ThinkTime = 50_000, SyncLatency = 2000 },
        CoverageProbes = ["scenario-new-voters-have-more"],
    };

    /// <summary>
    /// Fails if a leader treats a committed reconfiguration as still pending. Its predecessor committed that reconfiguration on becoming
    /// leader, was removed by it, and therefore transferred leadership at once.
    /// </summary>
    public static readonly Scenario EstablishedToLeave = new("A new leader commits its own removal and transfers leadership at once", static context =>
    {
        context.Begin();
        for (int i = 0; i < 4; i++)
        {
            context.MakeLead(1);

            // Stall the disks of servers 2 and 3, so that only the leader and the leaving member log the reconfiguration.
            context.Server(2).DelayDisk(context.Cluster.Plan.Tick * 10_000L);
            context.Server(3).DelayDisk(context.Cluster.Plan.Tick * 10_000L);
            context.AskForMembers([], [4]);
            SimulatedServer leaving = context.Server(4);
            MemberHistory members = context.Cluster.Rules.Members;
            context.Until("the leaving member has logged the reconfiguration", () => members.ChangeAt(leaving.Shadow.Durable) is { } change && change.RoleOf(4) is null);
            context.Kill(1);
            context.Kill(4);
            context.LosePower(2, 0, survival: 0);
            context.LosePower(3, 0, survival: 0);
            context.AskForNothing();
            for (long sid = 2; sid <= 4; sid++)
                context.Start(sid);

            // Server 4 announces the new membership as soon as it commits it. Pause it then, so that it cannot help the next leader.
            context.Until("the reconfiguration is committed", () => leaving.Replica!.Ensemble!.Membership.Committed.Find(4) is null);
            if (leaving.Replica!.Status.Leader != 4)
                context.Cluster.Probes.Hit("scenario-established-to-leave");
            leaving.Pause(context.Cluster.Now + (context.Cluster.Plan.Tick * 5000L));
            context.Until("a member leads", () => context.Leader != 0);
            context.Start(1);
            context.ChangeMembers(joining: 4);
            context.UntilAllServe();
        }
    })
    {
        Adapt = static plan => Changing(plan) with { Voters = 4 },
        CoverageProbes = ["reconfig-Ok", "scenario-established-to-leave"],
    };

    /// <summary>
    /// Fails if a rejoining server forgets, after a crash, which old quorum must approve the reconfiguration that adds it. It could then
    /// commit that reconfiguration with a former member, while the only current voter continues separately.
    /// </summary>
    public static readonly Scenario ReturnCutShort = new("A rejoining server loses power, and a former member restarts", static context =>
    {
        context.Cast(0, 4, 0, OperationKind.Create, OperationKind.SetData);
        context.Begin();
        context.MakeLead(3);
        context.Kill(1);
        context.ChangeMembers(leaving: 1);
        context.ChangeMembers(leaving: 2);
        context.UntilAllServe();

        // Server 3 is now the only voter. It proposes that the others rejoin, and only server 2 logs the proposal.
        SimulatedServer leader = context.Server(3);
        ShadowLog returning = context.Server(2).Shadow;
        leader.DelayDisk(context.Cluster.Plan.Tick * 5000L);
        context.AskForMembers([(1, QuorumRole.Participant), (2, QuorumRole.Participant)], []);
        context.Until("the rejoining server has logged the reconfiguration", () =>
            leader.Replica!.Ensemble!.Membership.Proposed is { Version: var version } && returning.IsDurableUpTo(new Zxid(version)));
        context.LosePower(3, 0, survival: 0);
        context.LosePower(2);
        context.AskForNothing();
        context.Start(1);
        context.Start(2);
        context.Pass(60);
        if (context.Leader != 0)
            throw new ViolationException("Z1", $"former members have elected their own leader: {context.Cluster.Describe()}");
        context.Start(3);
        context.UntilAllServe();
        context.Commit(3);
    })
    {
        Adapt = Changing,
        CoverageProbes = ["reconfig-Ok"],
    };

    /// <summary>
    /// Fails if a server that has missed one reconfiguration uses its outdated member list as the old quorum of the next one. It could then
    /// commit that reconfiguration with former members, while the current members continue separately.
    /// </summary>
    public static readonly Scenario MissedAChange = new("One reconfiguration commits and another starts while a member synchronizes", MissAChange)
    {
        Adapt = static plan => Changing(plan) with { Spares = 2 },
        CoverageProbes = ["scenario-missed-a-change"],
    };

    /// <summary>Like <see cref="MissedAChange"/>, but the first reconfiguration arrives in a snapshot.</summary>
    public static readonly Scenario MissedAChangeInASnapshot = new("One reconfiguration commits and another starts while a member awaits a snapshot", MissAChange)
    {
        Adapt = static plan => Changing(plan) with { Spares = 2, ForceSnapshot = true },
        CoverageProbes = ["scenario-missed-a-change"],
    };

    private static void MissAChange(ScenarioContext context)
    {
        context.Cast(0, 4, 2, OperationKind.SetData);
        context.Begin(1, 2, 3, 4, 5);
        context.MakeLead(2);
        context.Kill(3);
        context.Start(3);
        SimulatedServer late = context.Server(3);
        context.Until("the late member has found its leader", () => late.Replica!.Status.State == PeerState.Following);
        long pause = context.Cluster.Plan.Tick * 6000L;
        late.Pause(context.Cluster.Now + pause);

        Membership leaders = context.Server(2).Replica!.Ensemble!.Membership;
        context.AskForMembers([(4, QuorumRole.Participant)], []);
        context.Until("the first reconfiguration is committed", () => leaders.Committed.IsParticipant(4));
        long first = leaders.Committed.Version;
        context.AskForMembers([(5, QuorumRole.Participant)], []);
        context.Until("the second reconfiguration is proposed", () => leaders.LastSeen.IsParticipant(5));
        context.AskForNothing();
        context.Server(1).DelayDisk(pause);
        context.Server(4).DelayDisk(pause);

        Membership known = late.Replica!.Ensemble!.Membership;
        context.Until("the late member receives the second reconfiguration", () => known.LastSeen.IsParticipant(5));
        if (context.Cluster.Rules.Members.Present.RoleOf(5) is not null)
            return;
        context.Cluster.Probes.Hit("scenario-missed-a-change");
        if (known.Committed.Version != first)
            throw new ViolationException("Z5", $"server 3 uses an outdated quorum for the second reconfiguration: {context.Cluster.Describe()}");
    }

    private static RunPlan Changing(RunPlan plan) => plan with { Reconfigures = true };
}
