using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Tests.Consensus.Cluster;

/// <summary>One seeded run of <see cref="SimulatedEnsemble"/>: injects faults, heals them, and then requires progress.</summary>
internal sealed class RandomRun
{
    private readonly Random _random;
    private readonly int _steps;
    private readonly int _crashRate;
    private readonly int _cutRate;
    private readonly int _breakRate;
    private readonly int _proposeRate;
    private readonly int _timeRate;
    private readonly int _appointRate;
    private readonly int _transferRate;
    private long _lastNumber;

    public RandomRun(int seed)
    {
        _random = new Random(seed);
        int voters = _random.Next(10) switch { < 6 => 3, < 9 => 5, _ => 1 };
        int observers = _random.Next(3) == 0 ? 1 + _random.Next(2) : 0;
        bool forceSnapshot = _random.Next(12) == 0;
        int history = _random.Next(3) switch { 0 => 1, 1 => 5 * 40, _ => 100 * 40 };
        uint counterLimit = _random.Next(8) == 0 ? 20u : uint.MaxValue - 1;
        int apache = _random.Next(3) == 0 ? _random.Next(32) : 0;
        Cluster = new SimulatedEnsemble(voters, observers, seed, options => options with
        {
            ForceSnapshot = forceSnapshot,
            MaxHistoryBytes = history,
            CounterLimit = counterLimit,
            ProtocolVersion = (apache >> (int)options.Sid & 1) == 1 ? LearnerInfo.ApacheVersion : LearnerInfo.OwnVersion,
        });

        // The seed also determines which kinds of faults occur and how often.
        _steps = 1500;
        _crashRate = _random.Next(3) == 0 ? 0 : _random.Next(30);
        _cutRate = _random.Next(3) == 0 ? 0 : _random.Next(20);
        _breakRate = _random.Next(3) == 0 ? 0 : _random.Next(20);
        _proposeRate = 20 + _random.Next(200);
        _timeRate = _random.Next(40);
        _appointRate = _random.Next(3) == 0 ? _random.Next(20) : 0;
        _transferRate = _random.Next(3) == 0 ? _random.Next(10) : 0;
    }

    public SimulatedEnsemble Cluster { get; }

    public void Go()
    {
        Cluster.StartAll();
        for (int i = 0; i < _steps; i++)
        {
            Disturb();
            Cluster.Step();
        }

        Cluster.HealAll();
        foreach (SimulatedPeer peer in Cluster.Peers)
        {
            if (peer.Core is null)
                peer.Start();
        }

        Cluster.Settle();
        int before = Cluster.Check.CommittedCount;
        long number = ++_lastNumber;
        Cluster.Until(() => Cluster.Leader is { Core.MayPropose: true }, "a leader accepts proposals");
        Cluster.Leader!.Propose(number);
        Cluster.Settle();
        Assert.True(Cluster.Check.CommittedCount > before, "no progress after everything was healed");
    }

    private void Disturb()
    {
        if (NextBool(_crashRate) && Pick(static peer => peer.Core is not null) is { } victim)
            Cluster.Crash(victim);
        if (NextBool(_crashRate * 2) && Pick(static peer => peer.Core is null) is { } returning)
            returning.Start();
        if (NextBool(_cutRate))
            Cluster.Cut(1 + _random.Next(Cluster.Peers.Count), 1 + _random.Next(Cluster.Peers.Count));
        if (NextBool(_cutRate))
            Cluster.HealAll();
        if (NextBool(_breakRate) && Cluster.Wires.Count > 0)
            SimulatedEnsemble.Break(Cluster.Wires[_random.Next(Cluster.Wires.Count)]);
        if (NextBool(_proposeRate) && Pick(static peer => peer.IsLeader) is { } leader)
            leader.Propose(++_lastNumber);
        if (NextBool(_proposeRate / 4) && Pick(static peer => peer.IsLeader) is { } asked)
            asked.Sync();
        if (NextBool(_transferRate) && Pick(static peer => peer.IsLeader) is { } resigning)
            resigning.RunIteration(core => core.TransferLeadershipTo(1 + _random.Next(Cluster.Peers.Count)));
        if (NextBool(_appointRate))
            Appoint(1 + _random.Next(Cluster.Peers.Count));
        if (NextBool(_timeRate))
            Cluster.Advance(1 + _random.Next(300));
    }

    /// <summary>Makes random servers accept an arbitrary leader, because safety must not depend on the election result.</summary>
    private void Appoint(long leader)
    {
        bool isVoter = Cluster.Configuration.IsParticipant(leader);
        foreach (SimulatedPeer peer in Cluster.Peers)
        {
            if (peer.Core is not null && isVoter && _random.Next(3) > 0)
                peer.RunIteration(core => core.BecomeAppointed(leader, "by chance"));
        }
    }

    private bool NextBool(int perThousand) => _random.Next(1000) < perThousand;

    private SimulatedPeer? Pick(Func<SimulatedPeer, bool> condition)
    {
        SimulatedPeer[] peers = [.. Cluster.Peers.Where(condition)];
        return peers.Length == 0 ? null : peers[_random.Next(peers.Length)];
    }
}
