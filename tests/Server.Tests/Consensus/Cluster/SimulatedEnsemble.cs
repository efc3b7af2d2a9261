using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Tests.Consensus.Cluster;

/// <summary>
/// A deterministic in-memory ensemble with ordered connections, sequential disks, one clock and one random source. Each step is one event
/// on one server, and the caller chooses which.
/// </summary>
internal sealed class SimulatedEnsemble
{
    private readonly SortedDictionary<long, SimulatedPeer> _peers = [];
    private long _lastLink;

    public SimulatedEnsemble(int voters, int observers = 0, int seed = 0, Func<ZabOptions, ZabOptions>? options = null)
    {
        Random = new Random(seed);
        Options = options ?? (static o => o);
        List<QuorumMember> members = [];
        for (long sid = 1; sid <= voters + observers; sid++)
        {
            QuorumRole role = sid <= voters ? QuorumRole.Participant : QuorumRole.Observer;
            members.Add(new QuorumMember(sid, role, [new QuorumAddress("127.0.0.1", (int)(2000 + sid), (int)(3000 + sid))], null));
        }

        Configuration = new QuorumConfiguration(members, 0);
        Check = new InvariantChecker(this);
        foreach (QuorumMember member in members)
            _peers.Add(member.Id, new SimulatedPeer(this, member.Id));
    }

    public Random Random { get; }

    public bool IsTraced { get; init; } = true;

    public Func<ZabOptions, ZabOptions> Options { get; }

    public QuorumConfiguration Configuration { get; }

    public InvariantChecker Check { get; }

    /// <summary>The monotonic clock in milliseconds, shared by all servers.</summary>
    public long Now { get; set; } = 1000;

    public IReadOnlyCollection<SimulatedPeer> Peers => _peers.Values;

    public List<Wire> Wires { get; } = [];

    /// <summary>The notifications in flight. Only the newest is kept for each sender and receiver.</summary>
    public SortedDictionary<(long From, long To), ElectionNotification> Notifications { get; } = [];

    /// <summary>The pairs of servers that are partitioned from each other.</summary>
    public HashSet<(long, long)> Cuts { get; } = [];

    public SimulatedPeer? Leader => _peers.Values.Where(static peer => peer.IsLeader).MaxBy(static peer => peer.Core!.Status.Epoch);

    public SimulatedPeer this[long sid] => _peers[sid];

    public ZabOptions OptionsOf(long sid) => Options(new ZabOptions { Sid = sid, Tick = 200, InitLimit = 10, SyncLimit = 5, MaxHistoryBytes = 40 * 40 });

    public void StartAll()
    {
        foreach (SimulatedPeer peer in Peers)
            peer.Start();
    }

    public bool IsCut(long from, long to) => Cuts.Contains((Math.Min(from, to), Math.Max(from, to)));

    public void Cut(long left, long right)
    {
        Cuts.Add((Math.Min(left, right), Math.Max(left, right)));
        foreach (Wire wire in Wires.Where(wire => IsCut(wire.Up.From.Sid, wire.Up.To.Sid)))
            wire.IsCut = true;
    }

    public void HealAll() => Cuts.Clear();

    /// <summary>Breaks a connection. Packets in flight may still arrive before each end sees the break.</summary>
    public static void Break(Wire wire)
    {
        wire.IsCut = true;
    }

    public void Notify(SimulatedPeer from, long to, ElectionNotification notification)
    {
        if (!IsCut(from.Sid, to) && _peers.ContainsKey(to))
            Notifications[(from.Sid, to)] = notification;
    }

    public void Crash(SimulatedPeer peer)
    {
        peer.Crash(Random);
        OnCrashed(peer);
    }

    /// <summary>Cuts a server's power after its disk has completed <paramref name="done"/> more operations.</summary>
    public void Crash(SimulatedPeer peer, int done)
    {
        peer.Crash(done);
        OnCrashed(peer);
    }

    private void OnCrashed(SimulatedPeer peer)
    {
        foreach (Wire wire in Wires.Where(wire => wire.Up.From == peer || wire.Up.To == peer))
        {
            wire.Learn(peer);
            wire.IsCut = true;
        }

        Wires.RemoveAll(static wire => wire.IsClosed);
        foreach ((long From, long To) key in Notifications.Keys.Where(key => key.From == peer.Sid || key.To == peer.Sid).ToArray())
            Notifications.Remove(key);
    }

    /// <summary>The possible next events, in a deterministic order.</summary>
    public List<Action> Choices()
    {
        List<Action> choices = [];
        foreach (SimulatedPeer peer in Peers)
        {
            if (peer.Core is null)
                continue;
            if (peer.Disk.HasWork)
                choices.Add(peer.CompleteDiskWork);
            for (int i = 0; i < peer.Transfers.Count; i++)
            {
                (PeerLink Link, Action Do) transfer = peer.Transfers[i];
                choices.Add(() =>
                {
                    peer.Transfers.Remove(transfer);
                    transfer.Do();
                });
            }

            if (peer.ConnectingTo >= 0)
                choices.Add(() => Connect(peer));
        }

        foreach (Wire wire in Wires)
        {
            AddDelivery(choices, wire, wire.Up);
            AddDelivery(choices, wire, wire.Down);
        }

        foreach ((long From, long To) key in Notifications.Keys)
            choices.Add(() => DeliverNotification(key));
        return choices;
    }

    /// <summary>Runs one random event, or advances the clock if no event is pending.</summary>
    public void Step()
    {
        List<Action> choices = Choices();
        if (choices.Count == 0)
            Advance();
        else
            choices[Random.Next(choices.Count)]();
        Wires.RemoveAll(static wire => wire.IsClosed);
        Check.AfterStep();
    }

    /// <summary>Advances the clock by the given time, or by default to the next timer (at most 500 ms).</summary>
    public void Advance(long? milliseconds = null)
    {
        long next = Peers.Where(static peer => peer.Core is not null).Select(static peer => peer.Core!.NextTickAt).DefaultIfEmpty(Now + 50).Min();
        Now = Math.Max(Now + 1, milliseconds is { } by ? Now + by : Math.Min(next, Now + 500));
        foreach (SimulatedPeer peer in Peers)
        {
            if (peer.Core is { } core && core.NextTickAt <= Now)
                peer.RunIteration(static core => core.Tick());
        }
    }

    public void Until(Func<bool> condition, string what, int steps = 20_000)
    {
        for (int i = 0; i < steps; i++)
        {
            if (condition())
                return;
            Step();
        }

        Assert.Fail($"Not reached: {what}. {string.Join("; ", Peers)}. In flight: {Describe()}");
    }

    private string Describe() =>
        $"{Notifications.Count} notifications, {string.Join(", ", Peers.Select(static peer => $"{peer.Sid}: {peer.Transfers.Count} transfers"))}, "
        + string.Join(", ", Wires.Select(static wire => $"{wire.Up.From.Sid}-{wire.Up.To.Sid}: {wire.Up.InFlight.Count} up, {wire.Down.InFlight.Count} down"));

    /// <summary>Runs steps until all running servers serve under one leader and have logged and applied all of its entries.</summary>
    public void Settle() => Until(
        () => Leader is { } leader && leader.Core!.LastCommitted == leader.Core.History.Last
            && Peers.Where(static peer => peer.Core is not null).All(peer =>
                peer is { IsServing: true } && peer.Core!.Status.Leader == leader.Sid && peer.Tree.Count == leader.Tree.Count
                && peer.Core.History.DeliveredAndPersisted == leader.Core.LastCommitted),
        "all together");

    private void AddDelivery(List<Action> choices, Wire wire, Pipe pipe)
    {
        if (pipe.To.Core is null || wire.SawClose(pipe.To))
            return;
        if (pipe.InFlight.Count > 0)
            choices.Add(() => Deliver(wire, pipe));
        else if (wire.IsCut || wire.SawClose(pipe.From))
            choices.Add(() => ReportClose(wire, pipe.To));
    }

    private static void ReportClose(Wire wire, SimulatedPeer peer)
    {
        wire.Learn(peer);
        peer.Transfers.RemoveAll(transfer => transfer.Link == wire.LinkOf(peer));
        peer.RunIteration(core => core.Lost(wire.LinkOf(peer)));
    }

    private static void Deliver(Wire wire, Pipe pipe)
    {
        object item = pipe.InFlight.Dequeue();
        if (item is List<Entry> image)
            pipe.To.ReceiveSnapshot(wire, image);
        else
            pipe.To.RunIteration(core => core.Receive(wire.LinkOf(pipe.To), Wire.Parse((byte[])item)));
    }

    private void Connect(SimulatedPeer peer)
    {
        long leader = peer.ConnectingTo;
        peer.StopConnecting();
        SimulatedPeer other = _peers[leader];
        if (other.Core is null || IsCut(peer.Sid, leader))
        {
            peer.RunIteration(core => core.LeaderUnreachable(leader));
            return;
        }

        var wire = new Wire(peer, other, ++_lastLink);
        Wires.Add(wire);
        other.RunIteration(core => core.LearnerArrived(wire.AtLeader));
        peer.RunIteration(core => core.LeaderReached(wire.AtLearner));
    }

    private void DeliverNotification((long From, long To) key)
    {
        Notifications.Remove(key, out ElectionNotification notification);
        if (_peers[key.To].Core is not null && !IsCut(key.From, key.To))
        {
            _peers[key.To].Trace.Add($"{Now} hears {notification.State} of {key.From}: leader {notification.Leader}, {notification.Zxid}, epoch {notification.PeerEpoch}, round {notification.Round}");
            _peers[key.To].RunIteration(core => core.Receive(key.From, notification));
        }
    }
}
