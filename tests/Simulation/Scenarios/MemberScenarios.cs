using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios about reconfiguration.</summary>
internal static class MemberScenarios
{
    /// <summary>Fails if a removed leader keeps leading, or if no other member takes over.</summary>
    public static readonly Scenario LeaderLeaves = new("The leader is removed and added again", static stage =>
    {
        stage.Begin();
        for (int i = 0; i < 6; i++)
        {
            long left = stage.Leader;
            stage.ChangeMembers(leaving: left);
            stage.Until("another member leads", () => stage.Leader != 0 && stage.Leader != left);
            stage.Commit(5);
            stage.ChangeMembers(joining: left);
            stage.UntilAllServe();
        }
    })
    {
        Adapt = Changing,
        CoverageProbes = ["reconfig-Ok"],
    };

    /// <summary>Fails if a member that was removed while it was down causes an election or leads alone.</summary>
    public static readonly Scenario RemovedWhileAway = new("A member that was removed while down causes no election", static stage =>
    {
        stage.Begin();
        for (int i = 0; i < 6; i++)
        {
            long away = 1 + (i % 3);
            stage.Kill(away);
            stage.Until("the other members elect a leader", () => stage.Leader != 0);
            stage.ChangeMembers(leaving: away);
            int leaders = stage.World.Rules.Leaders;
            stage.Start(away);
            stage.Pass(60);
            stage.Commit(5);
            if (stage.World.Rules.Leaders != leaders)
                throw new ViolationException("L3", $"{away} was removed, but its restart caused an election: {stage.World.Describe()}");
            stage.ChangeMembers(joining: away);
            stage.UntilAllServe();
        }
    })
    {
        Adapt = Changing,
        CoverageProbes = ["reconfig-Ok"],
    };

    /// <summary>Fails if the former members form a second ensemble.</summary>
    public static readonly Scenario AllReplaced = new("All members are replaced, and the old ones restart", static stage =>
    {
        stage.Begin();
        for (long sid = 1; sid <= 3; sid++)
        {
            stage.ChangeMembers(joining: sid + 3);
            if (sid == 2)
                stage.Kill(sid);
            stage.ChangeMembers(leaving: sid);
        }

        stage.Until("a new member leads", () => stage.Leader > 3);
        for (long sid = 1; sid <= 3; sid++)
        {
            if (stage.Server(sid).IsUp)
                stage.Kill(sid);
        }

        stage.Commit(5);
        for (long sid = 4; sid <= 6; sid++)
        {
            for (long old = 1; old <= 3; old++)
                stage.Cut(sid, old);
        }

        for (long sid = 1; sid <= 3; sid++)
            stage.Start(sid);
        stage.Pass(60);
        if (stage.Leader <= 3)
            throw new ViolationException("Z1", $"former members have elected their own leader: {stage.World.Describe()}");
        stage.Commit(5);
        stage.Heal();
        stage.Pass(20);
    })
    {
        Adapt = static plan => Changing(plan) with { Spares = 3 },
        CoverageProbes = ["reconfig-Ok", "stranger-started"],
    };

    /// <summary>Fails if a reconfiguration that reached only some disks is forgotten or partly applied (ZOOKEEPER-1324).</summary>
    public static readonly Scenario ChangeCutShort = new("The leader loses power during a reconfiguration", static stage =>
    {
        stage.Cast(1, 3, 0, OperationKind.Create, OperationKind.SetData);
        stage.Begin();
        stage.Start(4);
        for (int i = 0; i < 16; i++)
        {
            SimulatedServer leader = stage.Server(stage.Leader);
            long other = 1 + ((leader.Sid + (i % 3)) % 4);
            bool leaves = stage.World.Rules.Members.Present.RoleOf(other) is not null && stage.World.Rules.Members.Present.Voters.Length > 2;
            stage.AskForMembers(leaves ? [] : [(other, i % 4 == 3 ? QuorumRole.Observer : QuorumRole.Participant)], leaves ? [other] : []);

            // The leader rejects a reconfiguration that would have no quorum.
            long patience = stage.World.Now + (stage.World.Plan.Tick * 20_000L);
            stage.Until("a reconfiguration is proposed", () => leader.Replica is { Ensemble.Membership.Proposed: not null } || stage.World.Now > patience);
            if (leader.Replica is { Ensemble.Membership.Proposed: not null })
                stage.World.Probes.Hit("scenario-change-cut-short");
            stage.LosePower(leader.Sid, i % 8);
            stage.Pass(i % 5);
            stage.Start(leader.Sid);
            stage.AskForNothing();
            stage.Until("a member leads", () => stage.Leader != 0);
            stage.Commit(3);
        }
    })
    {
        Adapt = static plan => Changing(plan) with { Spares = 1 },
        CoverageProbes = ["reconfig-Ok", "scenario-change-cut-short"],
    };

    /// <summary>Fails if a reconfiguration waits forever for a member that does not know yet that it has become an observer.</summary>
    public static readonly Scenario CountedOnAnObserver = new("A reconfiguration does not wait for a demoted voter", static stage =>
    {
        stage.Begin();
        stage.MakeLead(1);
        stage.Server(3).Pause(stage.World.Now + (stage.World.Plan.Tick * 3000L));
        stage.AskForMembers([(3, QuorumRole.Observer)], []);
        stage.Until("server 3 is an observer", () => stage.World.Rules.Members.Present.RoleOf(3) == QuorumRole.Observer);
        stage.AskForMembers([(3, QuorumRole.Participant)], [2]);
        stage.Pass(10);
        stage.AskForNothing();
        stage.UntilAllServe();
        stage.Commit(5);
    })
    {
        Adapt = Changing,
        CoverageProbes = ["reconfig-Ok", "reconfig-NewConfigNoQuorum"],
    };

    /// <summary>
    /// Fails if an election stalls because a new voter is in another election round and does not know yet that it is a voter.
    /// </summary>
    public static readonly Scenario UnawareNewVoter = new("An election needs a new voter that does not know its role yet", static stage =>
    {
        stage.Begin();
        stage.MakeLead(1);
        stage.ChangeMembers(leaving: 2);
        stage.ChangeMembers(leaving: 3);
        stage.UntilAllServe();
        stage.World.Network.Cut(1, 2);
        stage.AskForMembers([(2, QuorumRole.Participant)], []);
        SimulatedServer leader = stage.Server(1);
        stage.Until("the leader has logged the reconfiguration", () =>
            leader.Replica!.Ensemble!.Membership.Proposed is { Version: var version } && leader.Shadow.Durable.Value >= version);
        stage.Kill(1);
        stage.Kill(2);
        stage.AskForNothing();
        stage.Heal();
        stage.Start(2);
        stage.Pass(2);
        stage.Start(1);
        stage.UntilAllServe();
        stage.Commit(3);
    })
    {
        Adapt = Changing,
        CoverageProbes = ["reconfig-Ok"],
    };

    /// <summary>
    /// Fails if only old voters may lead. The new voters have longer logs than the last old voter, so they never follow it.
    /// </summary>
    public static readonly Scenario NewVotersHaveMore = new("The new voters have longer logs than the last old voter", static stage =>
    {
        stage.Cast(1, 11, 1, OperationKind.SetData, OperationKind.Create);
        stage.Begin();
        stage.MakeLead(1);
        stage.ChangeMembers(leaving: 2);
        stage.ChangeMembers(leaving: 3);
        stage.UntilAllServe();
        stage.AskForMembers([(2, QuorumRole.Participant), (3, QuorumRole.Participant)], []);
        stage.Until("the reconfiguration is proposed", () => stage.Server(1).Replica!.Ensemble!.Membership.Proposed is not null);
        stage.World.Network.Cut(2, 1);
        stage.World.Network.Cut(3, 1);
        ShadowLog mine = stage.Server(1).Shadow;
        stage.Until("the leader has logged the reconfiguration", () => mine.Durable.Value >= stage.Server(1).Replica!.Ensemble!.Membership.LastSeen.Version);
        stage.Server(1).DelayDisk(stage.World.Plan.Tick * 5000L);
        stage.Until("both new voters have longer logs", () => stage.Server(2).Shadow.Durable > mine.Durable && stage.Server(3).Shadow.Durable > mine.Durable);
        stage.LosePower(1, 0, survival: 0);
        stage.AskForNothing();
        stage.Heal();
        stage.Pass(2);
        stage.Start(1);
        stage.UntilAllServe();
        stage.Commit(3);
    })
    {
        Adapt = static plan => Changing(plan) with { Clients = 12, ThinkTime = 50_000, SyncLatency = 2000 },
        CoverageProbes = ["reconfig-Ok"],
    };

    /// <summary>Fails if electing a new voter needs an old voter that has missed the reconfiguration.</summary>
    public static readonly Scenario UnawareOldVoter = new("New voters are ahead of one old voter, and the other missed the reconfiguration", static stage =>
    {
        stage.Cast(1, 11, 1, OperationKind.SetData, OperationKind.Create);
        stage.Begin(1, 2, 3, 4);
        stage.MakeLead(1);
        stage.ChangeMembers(leaving: 2);
        stage.UntilAllServe();
        stage.AskForMembers([(2, QuorumRole.Participant), (4, QuorumRole.Participant)], []);
        Membership leaders = stage.Server(1).Replica!.Ensemble!.Membership;
        stage.Until("the reconfiguration is proposed", () => leaders.Proposed is not null);
        stage.Cut(1, 3);
        stage.Kill(3);
        ShadowLog mine = stage.Server(1).Shadow;
        stage.Until("the leader has logged the reconfiguration", () => mine.Durable.Value >= leaders.LastSeen.Version);
        stage.Server(1).DelayDisk(stage.World.Plan.Tick * 5000L);
        stage.Pass(1);
        if (stage.Server(2).Shadow.Durable > mine.Durable && stage.Server(4).Shadow.Durable > mine.Durable)
            stage.World.Probes.Hit("scenario-new-voters-have-more");
        stage.LosePower(1, 0, survival: 0);
        stage.AskForNothing();
        stage.Heal();
        stage.Start(3);
        stage.Start(1);
        stage.UntilAllServe();
        stage.Commit(3);
    })
    {
        Adapt = static plan => Changing(plan) with { Spares = 1, Clients = 12, ThinkTime = 50_000, SyncLatency = 2000 },
        CoverageProbes = ["scenario-new-voters-have-more"],
    };

    /// <summary>
    /// Fails if the next leader treats a committed reconfiguration as pending. The previous leader committed that reconfiguration, its own
    /// removal, at the moment it was established.
    /// </summary>
    public static readonly Scenario EstablishedToLeave = new("A new leader commits its own removal and transfers leadership at once", static stage =>
    {
        stage.Begin();
        for (int i = 0; i < 4; i++)
        {
            stage.MakeLead(1);

            // When the leader stops, only it and the leaving member have logged the reconfiguration.
            stage.Server(2).DelayDisk(stage.World.Plan.Tick * 10_000L);
            stage.Server(3).DelayDisk(stage.World.Plan.Tick * 10_000L);
            stage.AskForMembers([], [4]);
            SimulatedServer leaving = stage.Server(4);
            MemberHistory members = stage.World.Rules.Members;
            stage.Until("the leaving member has logged the reconfiguration", () => members.ChangeAt(leaving.Shadow.Durable) is { } change && change.RoleOf(4) is null);
            stage.Kill(1);
            stage.Kill(4);
            stage.LosePower(2, 0, survival: 0);
            stage.LosePower(3, 0, survival: 0);
            stage.AskForNothing();
            for (long sid = 2; sid <= 4; sid++)
                stage.Start(sid);

            // Server 4 announces the new membership in the same iteration. Pause it so that it cannot help the next leader.
            stage.Until("the reconfiguration is committed", () => leaving.Replica!.Ensemble!.Membership.Committed.Find(4) is null);
            if (leaving.Replica!.Status.Leader != 4)
                stage.World.Probes.Hit("scenario-established-to-leave");
            leaving.Pause(stage.World.Now + (stage.World.Plan.Tick * 5000L));
            stage.Until("a member leads", () => stage.Leader != 0);
            stage.Start(1);
            stage.ChangeMembers(joining: 4);
            stage.UntilAllServe();
        }
    })
    {
        Adapt = static plan => Changing(plan) with { Voters = 4 },
        CoverageProbes = ["reconfig-Ok", "scenario-established-to-leave"],
    };

    /// <summary>
    /// Fails if a rejoining server crashes and forgets which quorum must approve its return. It could then complete the reconfiguration
    /// with a former member, while the only current voter continues alone.
    /// </summary>
    public static readonly Scenario ReturnCutShort = new("A rejoining server loses power, and a former member restarts", static stage =>
    {
        stage.Cast(0, 4, 0, OperationKind.Create, OperationKind.SetData);
        stage.Begin();
        stage.MakeLead(3);
        stage.Kill(1);
        stage.ChangeMembers(leaving: 1);
        stage.ChangeMembers(leaving: 2);
        stage.UntilAllServe();

        // Server 3 is now the only voter. It proposes that the others rejoin, and only server 2 logs the proposal.
        SimulatedServer leader = stage.Server(3);
        ShadowLog returning = stage.Server(2).Shadow;
        leader.DelayDisk(stage.World.Plan.Tick * 5000L);
        stage.AskForMembers([(1, QuorumRole.Participant), (2, QuorumRole.Participant)], []);
        stage.Until("the rejoining server has logged the reconfiguration", () =>
            leader.Replica!.Ensemble!.Membership.Proposed is { Version: var version } && returning.IsDurableUpTo(new Zxid(version)));
        stage.LosePower(3, 0, survival: 0);
        stage.LosePower(2);
        stage.AskForNothing();
        stage.Start(1);
        stage.Start(2);
        stage.Pass(60);
        if (stage.Leader != 0)
            throw new ViolationException("Z1", $"former members have elected their own leader: {stage.World.Describe()}");
        stage.Start(3);
        stage.UntilAllServe();
        stage.Commit(3);
    })
    {
        Adapt = Changing,
        CoverageProbes = ["reconfig-Ok"],
    };

    /// <summary>
    /// Fails if a server that has missed one reconfiguration uses the outdated members as the quorum for the next one. It could complete
    /// that reconfiguration with them, while the current members continue separately.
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

    private static void MissAChange(ScenarioContext stage)
    {
        stage.Cast(0, 4, 2, OperationKind.SetData);
        stage.Begin(1, 2, 3, 4, 5);
        stage.MakeLead(2);
        stage.Kill(3);
        stage.Start(3);
        SimulatedServer late = stage.Server(3);
        stage.Until("the late member has found its leader", () => late.Replica!.Status.State == PeerState.Following);
        long pause = stage.World.Plan.Tick * 6000L;
        late.Pause(stage.World.Now + pause);

        Membership leaders = stage.Server(2).Replica!.Ensemble!.Membership;
        stage.AskForMembers([(4, QuorumRole.Participant)], []);
        stage.Until("the first reconfiguration is committed", () => leaders.Committed.IsParticipant(4));
        long first = leaders.Committed.Version;
        stage.AskForMembers([(5, QuorumRole.Participant)], []);
        stage.Until("the second reconfiguration is proposed", () => leaders.LastSeen.IsParticipant(5));
        stage.AskForNothing();
        stage.Server(1).DelayDisk(pause);
        stage.Server(4).DelayDisk(pause);

        Membership known = late.Replica!.Ensemble!.Membership;
        stage.Until("the late member receives the second reconfiguration", () => known.LastSeen.IsParticipant(5));
        if (stage.World.Rules.Members.Present.RoleOf(5) is not null)
            return;
        stage.World.Probes.Hit("scenario-missed-a-change");
        if (known.Committed.Version != first)
            throw new ViolationException("Z5", $"server 3 uses an outdated quorum for the second reconfiguration: {stage.World.Describe()}");
    }

    private static RunPlan Changing(RunPlan plan) => plan with { Reconfigures = true };
}
