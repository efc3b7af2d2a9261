using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Simulation;
using Coordination.Simulation.Ensemble;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>
/// Runs the simulator with faults and clients that only the test controls. Consensus and storage invariants are checked after each step.
/// Links and disks take microseconds, so <see cref="Drain"/> barely advances the clock.
/// </summary>
internal sealed class ScriptedEnsemble
{
    private const int Tick = 200;
    private const int MaxSteps = 60_000;

    // Longer than any delay of a link or a disk, in microseconds.
    private const int DrainHorizon = 1000;

    private readonly SimulatedCluster _cluster;
    private readonly ScriptedMember[] _members;

    /// <param name="seed">Determines the order of events.</param>
    /// <param name="voters">The number of voters, with ids from 1.</param>
    /// <param name="observers">The number of observers, with the next ids.</param>
    /// <param name="options">Changes the settings of the replicas.</param>
    /// <param name="syncLimit">The sync limit in ticks.</param>
    /// <param name="historyBytes">The size of the in-memory history. A learner that lags further gets a snapshot.</param>
    /// <param name="spares">The number of servers that are not members yet. Null disables reconfiguration.</param>
    /// <param name="maxHeldBytes">See <see cref="ZabOptions.MaxHeldBytes"/>.</param>
    /// <param name="observerMasters">Whether observers replicate from followers.</param>
    /// <param name="protocolVersion">The version that all servers announce.</param>
    /// <param name="starts">Whether to start the servers and wait until they serve.</param>
    public ScriptedEnsemble(
        int seed = 1,
        int voters = 3,
        int observers = 0,
        Func<ReplicaOptions, ReplicaOptions>? options = null,
        int syncLimit = 5,
        int historyBytes = 4000,
        int? spares = null,
        int maxHeldBytes = 64 << 20,
        bool observerMasters = false,
        int protocolVersion = LearnerInfo.OwnVersion,
        bool starts = true)
    {
        bool reconfigures = spares is not null;
        _cluster = new SimulatedCluster(RunPlan.Calm((ulong)seed) with
        {
            Voters = voters,
            Observers = observers,
            Spares = spares ?? 0,
            Reconfigures = reconfigures,
            Clients = 0,
            Tick = Tick,
            SyncLimit = syncLimit,
            HistoryBytes = historyBytes,
            SnapshotSizeFactor = -1,
            ObserverMasters = observerMasters,
            LinkLatency = 6,
            SyncLatency = 6,
            CutsPieces = false,
            Kinds = protocolVersion == LearnerInfo.ApacheVersion ? new MemberKinds { Apache = ~0 } : MemberKinds.Alike,
            Script = new RunScript(
                replica => (options ?? (static same => same))(replica with
                {
                    MaxSessionTimeoutMilliseconds = 60_000,
                    ContainerCheckIntervalMilliseconds = new ReplicaOptions().ContainerCheckIntervalMilliseconds,
                    Rules = new WriteRules { ReconfigEnabled = reconfigures },
                    Access = AccessRules.Default with { SkipsLists = reconfigures },
                }),
                zab => zab with { MaxHeldBytes = maxHeldBytes }),
        });
        _members = [.. _cluster.Servers.Select(server => new ScriptedMember(this, server))];
        if (!starts)
            return;

        Array.ForEach(_members, static member => member.Start());
        Settle();
    }

    /// <summary>The simulated time in milliseconds.</summary>
    public long Now => _cluster.Now / 1000;

    public long SyncMilliseconds => (long)Tick * _cluster.Plan.SyncLimit;

    public IReadOnlyCollection<ScriptedMember> Members => _members;

    public ScriptedMember Leader => _members.Single(static member => member.IsLeading);

    /// <summary>The serving followers, in the order of their ids.</summary>
    public ScriptedMember[] Followers =>
        [.. _members.Where(static member => member.Replica is { IsServing: true, Status.State: PeerState.Following })];

    /// <summary>Every entry that a member has logged.</summary>
    public Dictionary<Zxid, byte[]> Entries { get; } = [];

    public long LastLink { get; set; }

    public ScriptedMember this[long sid] => _members[sid - 1];

    public static QuorumMember MemberOf(long sid, bool votes = true) =>
        SimulatedCluster.MemberOf(sid, votes ? QuorumRole.Participant : QuorumRole.Observer);

    /// <summary>Partitions two members, and resets their connection.</summary>
    public void Cut(ScriptedMember left, ScriptedMember right)
    {
        _cluster.Network.Cut(left.Sid, right.Sid);
        _cluster.Network.Cut(right.Sid, left.Sid);
        _cluster.Network.Reset(left.Sid, right.Sid);
    }

    public void Isolate(ScriptedMember member)
    {
        foreach (ScriptedMember other in _members.Where(other => other != member))
            Cut(member, other);
    }

    public void Heal() => _cluster.Network.Heal();

    /// <summary>Cuts a member's power. Packets in flight are lost, and its peers notice at once.</summary>
    public void Crash(ScriptedMember member)
    {
        foreach (ScriptedMember other in _members)
            _cluster.Network.Reset(member.Sid, other.Sid);
        _cluster.Faults.Stop(member.Server, isPower: true, new PowerLoss(Operations: null, Survival: 0));
        member.DisconnectClients();
    }

    /// <summary>
    /// Starts a leadership transfer that stalls with writes paused. The successor acknowledges the log entry that tests whether it is
    /// responsive, and then its disk hangs on a write from <paramref name="client"/>. That client must be connected to the leader.
    /// </summary>
    public void StallTransfer(ScriptedMember successor, TestClient client)
    {
        ZabPeer leader = Leader.Replica!.Ensemble!;
        Leader.RunIteration(replica => Assert.True(replica.Ensemble!.TransferLeadershipTo(successor.Sid)));
        Until(() => successor.LastDurable == leader.History.Last, "the successor has logged the probe");
        successor.IsDiskHeld = true;
        client.Send(OpCode.Create, new CreateRequest("/last", [], Acl.Open, CreateMode.Persistent));
        Drain();
        Assert.Equal((false, true), (leader.MayPropose, leader.IsTransferringLeadership));
    }

    public override string ToString() => $"{_cluster.Describe()}\n{_cluster.Trace.Dump(150)}";

    public void Step()
    {
        if (_cluster.Events.Count > 0)
            _cluster.Step();
        foreach (ScriptedMember member in _members)
            member.DeliverFrames();
    }

    public void Until(Func<bool> condition, string what)
    {
        for (int i = 0; !condition(); i++)
        {
            if (i == MaxSteps)
                Assert.Fail($"Not reached: {what}.\n  {this}");
            Step();
        }
    }

    /// <summary>Runs until nothing is in flight.</summary>
    public void Drain() => Until(() => _cluster.Events.NextTime > _cluster.Now + DrainHorizon, "nothing is in flight");

    public void Pass(long milliseconds)
    {
        bool isClosed = false;
        _cluster.Events.Add(_cluster.Now + (milliseconds * 1000), new SimulatedEvent(EventKind.Call, null, (Action)(() => isClosed = true)));
        while (!isClosed)
            Step();
        Drain();
    }

    /// <summary>Runs until all running members serve under one leader and have applied all its proposals.</summary>
    public void Settle() => Until(
        () => _cluster.Leader?.Replica is { Ensemble: { } peer } leader && peer.LastCommitted == peer.History.Last
            && _members.All(member => member.Replica is not { } replica
                || (replica.IsServing && replica.Status.Epoch == leader.Status.Epoch && replica.LastProcessed == leader.LastProcessed
                    && !member.IsDiskBusy)),
        "all members serve and agree");
}
