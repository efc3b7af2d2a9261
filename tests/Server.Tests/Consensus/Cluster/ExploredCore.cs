using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Tests.Consensus.Cluster;

/// <summary>Limits on the events in one explored path.</summary>
/// <param name="Proposals">The maximum number of proposed entries.</param>
/// <param name="Crashes">The maximum number of power losses.</param>
/// <param name="Elections">The maximum number of elections after the first.</param>
internal readonly record struct ExplorationLimits(int Proposals, int Crashes, int Elections);

/// <summary>
/// Models three servers through discovery, synchronization, broadcast, power losses and restarts. Safety depends on neither the election
/// result nor timing, so any server can be elected and the clock does not advance.
/// </summary>
internal sealed class ExploredCore
{
    private static readonly long[][] Groups = [[1, 2], [1, 3], [2, 3], [1, 2, 3]];

    private readonly ExplorationLimits _limits;
    private int _proposals;
    private int _crashes;
    private int _elections;

    public ExploredCore(ExplorationLimits limits, Func<ZabOptions, ZabOptions>? options = null)
    {
        _limits = limits;
        Cluster = new SimulatedEnsemble(voters: 3, options: options) { IsTraced = false };
        Cluster.StartAll();
        Cluster.Notifications.Clear();
        Elect(3, [1, 2, 3]);
        _elections = 0;
    }

    public SimulatedEnsemble Cluster { get; }

    /// <summary>
    /// The number of <see cref="Choices"/> that are packet deliveries or disk operations. The first is the default. Picking another of them
    /// counts against the path's limit on deviations ("detours"). Other kinds of choices do not count.
    /// </summary>
    public int Ordinary { get; private set; }

    /// <summary>The possible next steps, in an order that depends only on the state.</summary>
    public List<Action> Choices()
    {
        List<Action> choices = Cluster.Choices();
        Ordinary = choices.Count;
        foreach (SimulatedPeer peer in Cluster.Peers)
        {
            if (peer.Core is null)
                choices.Add(peer.Start);
            else
                AddCrashes(choices, peer);
            if (peer is { IsLeader: true, Core.MayPropose: true } && _proposals < _limits.Proposals)
                choices.Add(() => peer.Propose(++_proposals));
        }

        if (_elections < _limits.Elections)
            AddElections(choices);
        AddFollowers(choices);
        return choices;
    }

    /// <summary>Takes one step and checks the invariants.</summary>
    public void Do(Action choice)
    {
        choice();
        Cluster.Wires.RemoveAll(static wire => wire.IsClosed);
        Cluster.Check.AfterStep();
        Cluster.Notifications.Clear();
        foreach (Wire wire in Cluster.Wires)
        {
            // The receiver has closed the connection and will never read these packets.
            if (wire.LearnerSawClose)
                wire.Down.InFlight.Clear();
            if (wire.LeaderSawClose)
                wire.Up.InFlight.Clear();
        }
    }

    public void Elect(long leader, ReadOnlySpan<long> group)
    {
        _elections++;
        foreach (long sid in group)
            Cluster[sid].RunIteration(core => core.BecomeAppointed(leader, "it was elected"));
    }

    public ulong Fingerprint()
    {
        StateHash hash = new();
        hash.Mix((ulong)(_proposals | (_crashes << 8) | (_elections << 16)));
        foreach (SimulatedPeer peer in Cluster.Peers)
            hash.Add(peer);
        hash.Add(Cluster.Wires);
        hash.Add(Cluster.Check);
        return hash.Value;
    }

    private void AddCrashes(List<Action> choices, SimulatedPeer peer)
    {
        if (_crashes >= _limits.Crashes)
            return;
        for (int done = 0; done <= peer.Disk.Waiting; done++)
        {
            int before = done;
            choices.Add(() =>
            {
                _crashes++;
                Cluster.Crash(peer, before);
            });
        }
    }

    private void AddElections(List<Action> choices)
    {
        foreach (long[] group in Groups)
        {
            // An election needs a quorum in the LOOKING state. The previous leader may be unaware of the election.
            if (!Array.TrueForAll(group, sid => Cluster[sid].Core is { Status.State: PeerState.Looking }))
                continue;
            foreach (long leader in group)
                choices.Add(() => Elect(leader, group));
        }
    }

    /// <summary>Adds a choice for each LOOKING server to join an existing leader.</summary>
    private void AddFollowers(List<Action> choices)
    {
        foreach (SimulatedPeer leader in Cluster.Peers)
        {
            if (leader.Core is not { Status.State: PeerState.Leading })
                continue;
            foreach (SimulatedPeer peer in Cluster.Peers)
            {
                if (peer.Core is { Status.State: PeerState.Looking, Log.IsDiskIdle: true })
                    choices.Add(() => peer.RunIteration(core => core.BecomeAppointed(leader.Sid, "it is there")));
            }
        }
    }
}
