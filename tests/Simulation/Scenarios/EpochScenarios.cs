using Coordination.Protocol;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios about elections and epochs.</summary>
internal static class EpochScenarios
{
    /// <summary>Fails if a member never rejoins, or follows an epoch lower than the one that it has promised.</summary>
    public static readonly Scenario PromisedMore = new("A member rejoins with a higher accepted epoch than all others", static stage =>
    {
        stage.Begin(1, 3);
        stage.MakeLead(3);
        for (int i = 0; i < 3; i++)
        {
            stage.Cut(1, 3);
            stage.Until("servers 1 and 3 start an election", () => IsLooking(stage.Server(1)) && IsLooking(stage.Server(3)));
            int promised = stage.PromisedBy(3);
            stage.Heal();
            stage.Until("server 3 has accepted a higher epoch than server 1", () => stage.PromisedBy(3) > Math.Max(promised, stage.PromisedBy(1)));
        }

        stage.Isolate(3);
        stage.Start(2);
        stage.Until("servers 1 and 2 continue in an older epoch", () => stage.Leader is 1 or 2);
        if (stage.PromisedBy(1) < stage.PromisedBy(3))
            stage.World.Probes.Hit("scenario-promised-more");
        stage.Commit(5);
    })
    {
        CoverageProbes = ["scenario-promised-more"],
    };

    /// <summary>Fails if a leader counts itself before its epoch is durable, or if the others wait too long for a crashed winner.</summary>
    public static readonly Scenario WinnerCrashes = new("The election winner loses power before it is established", static stage =>
    {
        stage.Begin();
        for (int i = 0; i < 12; i++)
        {
            stage.Kill(stage.Leader);
            SimulatedServer? elected = null;
            stage.Until("an election winner writes to its disk", () =>
                (elected = Array.Find(stage.World.Servers, IsOnItsWay)) is { IsDiskBusy: true } || stage.Leader != 0);
            if (elected is not null)
            {
                stage.LosePower(elected.Sid, i % 6);
                stage.World.Probes.Hit("scenario-elected-and-gone");
            }

            foreach (SimulatedServer server in stage.World.Servers)
            {
                if (!server.IsUp)
                    server.Start();
            }

            stage.UntilAllServe();
        }
    })
    {
        CoverageProbes = ["scenario-elected-and-gone"],
    };

    /// <summary>Fails if an observer counts toward the quorum for an epoch, a history or a commit.</summary>
    public static readonly Scenario OneVoterAndObservers = new("One voter and two observers do not form a quorum", static stage =>
    {
        stage.Begin();
        long left = stage.Leader;
        for (long sid = 1; sid <= 3; sid++)
        {
            if (sid != left)
                stage.Kill(sid);
        }

        stage.Until("the leader steps down", () => stage.Leader == 0);
        int leaders = stage.World.Rules.Leaders;
        long commits = stage.World.Commits;
        stage.Pass(100);
        if (stage.World.Rules.Leaders > leaders || stage.World.Commits > commits)
            throw new ViolationException("Z5", $"{left} continues with observers only: {stage.World.Describe()}");
    })
    {
        Adapt = static plan => plan with { Observers = 2 },
    };

    /// <summary>Fails if observers count in place of a follower that has voted but cannot save the new epoch.</summary>
    public static readonly Scenario HungFollowerAndObservers = new("Observers do not replace a follower whose disk hangs", static stage =>
    {
        stage.Begin();
        stage.Kill(3);
        stage.MakeLead(2);
        stage.Kill(2);
        stage.Pass(10);
        int leaders = stage.World.Rules.Leaders;
        stage.Server(1).DelayDisk(110_000L * stage.World.Plan.Tick);
        stage.Start(2);
        stage.Pass(100);
        if (stage.World.Rules.Leaders > leaders)
            throw new ViolationException("Z5", $"server 2 is established with observers only: {stage.World.Describe()}");
        stage.Pass(15);
    })
    {
        Adapt = static plan => plan with { Observers = 2 },
    };

    /// <summary>Fails if a partial partition causes endless elections.</summary>
    public static readonly Scenario PartialPartition = new("Two servers are partitioned, but both reach the third", static stage =>
    {
        stage.Begin();
        for (long leader = 1; leader <= 3; leader++)
        {
            stage.MakeLead(leader);
            stage.Cut(1, 2);
            stage.Pass(30);
            stage.Commit(20);
            stage.Heal();
        }
    });

    /// <summary>Fails if the election winner repeatedly rejects a follower that connects just before the winner starts to lead.</summary>
    public static readonly Scenario FollowsAtOnce = new("One voter ends its election while the other waits for the third", static stage =>
    {
        stage.Begin();
        stage.MakeLead(3);
        stage.Cut(1, 3);
        stage.Pass(30);
        stage.LosePower(2);
        stage.Kill(3);
        stage.Start(2);
        stage.Until("servers 1 and 2 have a leader", () => stage.Leader is 1 or 2, ticks: 12);
        stage.Commit(5);
    })
    {
        Adapt = static plan => plan with { Tick = 100 },
    };

    /// <summary>
    /// Fails if a leader stops proposing after a failed leadership transfer, or if the members wait for the dead successor.
    /// </summary>
    public static readonly Scenario SuccessorDies = new("The successor crashes at each step of a leadership transfer", static stage =>
    {
        stage.Begin();
        for (int steps = 0; steps < 24; steps += 3)
        {
            SimulatedServer leader = stage.World.Leader!;
            long successor = 1 + (leader.Sid % 3);
            leader.RunIteration(replica => replica.Ensemble!.HandOverTo(successor));
            for (int i = 0; i < steps; i++)
                stage.World.Step();
            stage.Kill(successor);
            stage.Commit(5);
            stage.Start(successor);
            stage.UntilAllServe();
        }
    })
    {
        CoverageProbes = ["HandOverFailed"],
    };

    private static bool IsLooking(SimulatedServer server) => server.Replica is { Status.State: PeerState.Looking };

    private static bool IsOnItsWay(SimulatedServer server) =>
        server.Replica is { Status: { State: PeerState.Leading, IsEstablished: false } };
}
