using Coordination.Server.Consensus;

namespace Coordination.Server.Tests.Consensus.Cluster;

/// <summary>
/// A <see cref="SimulatedEnsemble"/> with silent faults: links and ports that drop packets, and slow disks. A tick lasts a minute, so a recovery
/// within seconds cannot be caused by <c>initLimit</c> or <c>syncLimit</c>.
/// </summary>
internal sealed class FaultyEnsemble
{
    public const int Hangs = int.MaxValue;

    private const int TimeStep = 25;

    private readonly Dictionary<long, long> _diskBusySince = [];

    public FaultyEnsemble(int voters, int seed = 0, Func<ZabOptions, ZabOptions>? options = null) =>
        Cluster = new SimulatedEnsemble(voters, seed: seed, options: basic => options is null ? Defaults(basic) : options(Defaults(basic)));

    public SimulatedEnsemble Cluster { get; }

    /// <summary>Maps each server with a blocked quorum port to true if the port refuses connections, or false if it drops them.</summary>
    public Dictionary<long, bool> BlockedPorts { get; } = [];

    /// <summary>How long each disk operation takes, in milliseconds, by server.</summary>
    public Dictionary<long, int> DiskDelays { get; } = [];

    public SimulatedPeer this[long sid] => Cluster[sid];

    public static ZabOptions Defaults(ZabOptions options) => options with { Tick = 60_000, HeartbeatTimeout = 1500, ElectionTimeout = 2000 };

    /// <summary>Starts the servers so that server 1 leads and all have the same history.</summary>
    public FaultyEnsemble StartLedByFirst()
    {
        Cluster.StartAll();
        Cluster.Settle();
        if (Cluster.Leader is { Sid: not 1 } leader)
            leader.RunIteration(static core => core.TransferLeadershipTo(1));
        Cluster.Until(() => this[1].IsLeader, "server 1 leads");
        Commit(1);
        Cluster.Settle();
        return this;
    }

    public void Commit(long number)
    {
        SimulatedPeer leader = Cluster.Leader!;
        leader.Propose(number);
        Within(60_000, () => leader.Core!.LastCommitted == leader.Core.History.Last, "the entry is committed");
    }

    /// <summary>Drops all packets between two servers. Neither notices a closed connection.</summary>
    public void Silence(long left, long right)
    {
        Cluster.Cuts.Add((Math.Min(left, right), Math.Max(left, right)));
        Cluster.Wires.RemoveAll(wire => Cluster.IsCut(wire.Up.From.Sid, wire.Up.To.Sid));
    }

    /// <summary>Drops all packets from and to a server.</summary>
    public void Vanish(long sid)
    {
        foreach (SimulatedPeer other in Cluster.Peers.Where(peer => peer.Sid != sid))
            Silence(sid, other.Sid);
    }

    /// <summary>Drops all packets except those that <c>hub</c> sends or receives.</summary>
    public void KeepOnlyLinksOf(long hub)
    {
        foreach (SimulatedPeer left in Cluster.Peers.Where(peer => peer.Sid != hub))
        {
            foreach (SimulatedPeer right in Cluster.Peers.Where(peer => peer.Sid != hub && peer.Sid > left.Sid))
                Silence(left.Sid, right.Sid);
        }
    }

    /// <summary>Runs until a condition holds, and fails if that takes more simulated time than the limit.</summary>
    public void Within(long milliseconds, Func<bool> condition, string what)
    {
        if (Run(milliseconds, condition))
            return;

        IEnumerable<string> logs = Cluster.Peers.Select(static peer =>
            $"{peer}\n  {string.Join("\n  ", peer.Trace.Where(static line => !line.Contains("Ping", StringComparison.Ordinal)).TakeLast(25))}");
        Assert.Fail($"Not within {milliseconds} ms: {what}.\n{string.Join('\n', logs)}");
    }

    /// <summary>Runs until the condition holds (returns true) or the time has passed (returns false).</summary>
    public bool Run(long milliseconds, Func<bool> condition)
    {
        long end = Cluster.Now + milliseconds;
        for (int steps = 0; !condition(); steps++)
        {
            Assert.True(steps < 200_000, "The servers keep acting without waiting for any time to pass.");
            if (Cluster.Now > end)
                return false;
            Step();
        }

        return true;
    }

    public int Count(long sid, PeerTraceKind kind) => this[sid].Trace.Count(line => line.Contains($" {kind} ", StringComparison.Ordinal));

    private void Step()
    {
        foreach (SimulatedPeer peer in Cluster.Peers.Where(static peer => peer.ConnectingTo >= 0))
        {
            long to = peer.ConnectingTo;
            if (BlockedPorts.TryGetValue(to, out bool refuses) || Cluster.IsCut(peer.Sid, to))
                peer.StopConnecting();
            if (refuses)
                peer.RunIteration(core => core.LeaderUnreachable(to));
        }

        // A choice is a disk operation if its delegate's target is a SimulatedPeer.
        List<Action> choices = Cluster.Choices().FindAll(choice => choice.Target is not SimulatedPeer peer || IsDiskDone(peer.Sid));
        if (choices.Count == 0)
        {
            Cluster.Advance(TimeStep);
        }
        else
        {
            Action choice = choices[Cluster.Random.Next(choices.Count)];
            if (choice.Target is SimulatedPeer peer)
                _diskBusySince.Remove(peer.Sid);
            choice();
        }

        Cluster.Wires.RemoveAll(static wire => wire.IsClosed);
        Cluster.Check.AfterStep();
    }

    private bool IsDiskDone(long sid)
    {
        _diskBusySince.TryAdd(sid, Cluster.Now);
        return Cluster.Now - _diskBusySince[sid] >= DiskDelays.GetValueOrDefault(sid);
    }
}
