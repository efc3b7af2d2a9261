using Coordination.Protocol;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

internal static class EpochScenarios
{
    /// <summary>Fails if a member never rejoins, or follows an epoch lower than the one that it has promised.</summary>
    public static readonly Scenario PromisedMore = new("A member rejoins with a higher accepted epoch than all others", static context =>
    {
        context.Begin(1, 3);
        context.MakeLead(3);
        for (int i = 0; i < 3; i++)
        {
            context.Cut(1, 3);
            context.Until("servers 1 and 3 start an election", () => IsLooking(context.Server(1)) && IsLooking(context.Server(3)));
            int promised = context.PromisedBy(3);
            context.Heal();
            context.Until("server 3 has accepted a higher epoch than server 1", () => context.PromisedBy(3) > Math.Max(promised, context.PromisedBy(1)));
        }

        context.Isolate(3);
        context.Start(2);
        context.Until("servers 1 and 2 continue in an older epoch", () => context.Leader is 1 or 2);
        if (context.PromisedBy(1) < context.PromisedBy(3))
            context.Cluster.Probes.Hit("scenario-promised-more");
        context.Commit(5);
    })
    {
        CoverageProbes = ["scenario-promised-more"],
    };

    /// <summary>
    /// Fails if a leader counts itself toward the quorum before its epoch is durable, or if the other members wait too long for an election
    /// winner that has crashed.
    /// </summary>
    public static readonly Scenario WinnerCrashes = new("The election winner loses power before it is established", static context =>
    {
        context.Begin();
        for (int i = 0; i < 12; i++)
        {
            context.Kill(context.Leader);
            SimulatedServer? elected = null;
            context.Until("an election winner writes to its disk", () =>
                (elected = Array.Find(context.Cluster.Servers, IsOnItsWay)) is { IsDiskBusy: true } || context.Leader != 0);
            if (elected is not null)
            {
                context.LosePower(elected.Sid, i % 6);
                context.Cluster.Probes.Hit("scenario-elected-and-gone");
            }

            foreach (SimulatedServer server in context.Cluster.Servers)
            {
                if (!server.IsUp)
                    server.Start();
            }

            context.UntilAllServe();
        }
    })
    {
        CoverageProbes = ["scenario-elected-and-gone"],
    };

    /// <summary>Fails if an observer counts toward the quorum that accepts an epoch, acknowledges NEWLEADER or commits an entry.</summary>
    public static readonly Scenario OneVoterAndObservers = new("One voter and two observers do not form a quorum", static context =>
    {
        context.Begin();
        long left = context.Leader;
        for (long sid = 1; sid <= 3; sid++)
        {
            if (sid != left)
                context.Kill(sid);
        }

        context.Until("the leader steps down", () => context.Leader == 0);
        int leaders = context.Cluster.Rules.Leaders;
        long commits = context.Cluster.Commits;
        context.Pass(100);
        if (context.Cluster.Rules.Leaders > leaders || context.Cluster.Commits > commits)
            throw new ViolationException("Z5", $"{left} continues with observers only: {context.Cluster.Describe()}");
    })
    {
        Adapt = static plan => plan with { Observers = 2 },
    };

    /// <summary>Fails if acknowledgments from observers establish a leader while its only follower cannot save the new epoch.</summary>
    public static readonly Scenario HungFollowerAndObservers = new("Observers do not replace a follower whose disk hangs", static context =>
    {
        context.Begin();
        context.Kill(3);
        context.MakeLead(2);
        context.Kill(2);
        context.Pass(10);
        int leaders = context.Cluster.Rules.Leaders;
        context.Server(1).DelayDisk(110_000L * context.Cluster.Plan.Tick);
        context.Start(2);
        context.Pass(100);
        if (context.Cluster.Rules.Leaders > leaders)
            throw new ViolationException("Z5", $"server 2 is established with observers only: {context.Cluster.Describe()}");
        context.Pass(15);
    })
    {
        Adapt = static plan => plan with { Observers = 2 },
    };

    /// <summary>Fails if a partial partition causes endless elections.</summary>
    public static readonly Scenario PartialPartition = new("Two servers are partitioned, but both reach the third", static context =>
    {
        context.Begin();
        for (long leader = 1; leader <= 3; leader++)
        {
            context.MakeLead(leader);
            context.Cut(1, 2);
            context.Pass(30);
            context.Commit(20);
            context.Heal();
        }
    });

    /// <summary>Fails if the election winner repeatedly rejects a follower that connects just before the winner starts to lead.</summary>
    public static readonly Scenario FollowsAtOnce = new("One voter ends its election while the other waits for the third", static context =>
    {
        context.Begin();
        context.MakeLead(3);
        context.Cut(1, 3);
        context.Pass(30);
        context.LosePower(2);
        context.Kill(3);
        context.Start(2);
        context.Until("servers 1 and 2 have a leader", () => context.Leader is 1 or 2, ticks: 12);
        context.Commit(5);
    })
    {
        Adapt = static plan => plan with { Tick = 100 },
    };

    /// <summary>
    /// Fails if a leader stops proposing after a failed leadership transfer, or if the members wait for the dead successor.
    /// </summary>
    public static readonly Scenario SuccessorDies = new("The successor crashes at each step of a leadership transfer", static context =>
    {
        context.Begin();
        for (int steps = 0; steps < 24; steps += 3)
        {
            SimulatedServer leader = context.Cluster.Leader!;
            long successor = 1 + (leader.Sid % 3);
            leader.RunIteration(replica => replica.Ensemble!.TransferLeadershipTo(successor));
            for (int i = 0; i < steps; i++)
                context.Cluster.Step();
            context.Kill(successor);
            context.Commit(5);
            context.Start(successor);
            context.UntilAllServe();
        }
    })
    {
        CoverageProbes = ["HandOverFailed"],
    };

    private static bool IsLooking(SimulatedServer server) => server.Replica is { Status.State: PeerState.Looking };

    private static bool IsOnItsWay(SimulatedServer server) =>
        server.Replica is { Status: { State: PeerState.Leading, IsEstablished: false } };
}
