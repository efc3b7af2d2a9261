using Coordination.Server.Consensus;

namespace Coordination.Server.Tests.Consensus.World;

/// <summary>
/// A <see cref="SmallWorld"/> with silent faults: links and ports that drop packets, and slow disks. A tick lasts a minute, so a recovery
/// within seconds cannot be caused by <c>initLimit</c> or <c>syncLimit</c>.
/// </summary>
internal sealed class FaultyWorld
{
    public const int Hangs = int.MaxValue;

    private const int TimeStep = 25;

    private readonly Dictionary<long, long> _diskBusySince = [];

    public FaultyWorld(int voters, int seed = 0, Func<ZabOptions, ZabOptions>? options = null) =>
        World = new SmallWorld(voters, seed: seed, options: basic => options is null ? Defaults(basic) : options(Defaults(basic)));

    public SmallWorld World { get; }

    /// <summary>The servers whose quorum port is blocked, and whether it refuses connections or drops them silently.</summary>
    public Dictionary<long, bool> BlockedPorts { get; } = [];

    /// <summary>How long each disk operation takes, in milliseconds, by server.</summary>
    public Dictionary<long, int> DiskDelays { get; } = [];

    public WorldPeer this[long sid] => World[sid];

    public static ZabOptions Defaults(ZabOptions options) => options with { Tick = 60_000, HeartbeatTimeout = 1500, ElectionTimeout = 2000 };

    /// <summary>Starts the servers so that server 1 leads and all have the same history.</summary>
    public FaultyWorld StartLedByFirst()
    {
        World.StartAll();
        World.Settle();
        if (World.Leader is { Sid: not 1 } leader)
            leader.Turn(static core => core.HandOverTo(1));
        World.Until(() => this[1].IsLeader, "server 1 leads");
        Commit(1);
        World.Settle();
        return this;
    }

    public void Commit(long number)
    {
        WorldPeer leader = World.Leader!;
        leader.Propose(number);
        Within(60_000, () => leader.Core!.LastCommitted == leader.Core.History.Last, "the entry is committed");
    }

    /// <summary>Drops all packets between two servers. Neither notices a closed connection.</summary>
    public void Silence(long left, long right)
    {
        World.Cuts.Add((Math.Min(left, right), Math.Max(left, right)));
        World.Wires.RemoveAll(wire => World.IsCut(wire.Up.From.Sid, wire.Up.To.Sid));
    }

    /// <summary>Drops all packets from and to a server.</summary>
    public void Vanish(long sid)
    {
        foreach (WorldPeer other in World.Peers.Where(peer => peer.Sid != sid))
            Silence(sid, other.Sid);
    }

    /// <summary>Drops all packets except those between the hub and another server.</summary>
    public void KeepOnlyLinksOf(long hub)
    {
        foreach (WorldPeer left in World.Peers.Where(peer => peer.Sid != hub))
        {
            foreach (WorldPeer right in World.Peers.Where(peer => peer.Sid != hub && peer.Sid > left.Sid))
                Silence(left.Sid, right.Sid);
        }
    }

    /// <summary>Runs until a condition holds, and fails if that takes more simulated time than the limit.</summary>
    public void Within(long milliseconds, Func<bool> condition, string what)
    {
        if (Run(milliseconds, condition))
            return;

        IEnumerable<string> logs = World.Peers.Select(static peer =>
            $"{peer}\n  {string.Join("\n  ", peer.Trace.Where(static line => !line.Contains("Ping", StringComparison.Ordinal)).TakeLast(25))}");
        Assert.Fail($"Not within {milliseconds} ms: {what}.\n{string.Join('\n', logs)}");
    }

    /// <summary>Runs until a condition holds or the time has passed.</summary>
    /// <returns>Whether the condition holds.</returns>
    public bool Run(long milliseconds, Func<bool> condition)
    {
        long end = World.Now + milliseconds;
        for (int steps = 0; !condition(); steps++)
        {
            Assert.True(steps < 200_000, "The servers keep acting without waiting for any time to pass.");
            if (World.Now > end)
                return false;
            Step();
        }

        return true;
    }

    /// <summary>The number of trace events of one kind that a server has logged.</summary>
    public int Count(long sid, PeerTraceKind kind) => this[sid].Trace.Count(line => line.Contains($" {kind} ", StringComparison.Ordinal));

    private void Step()
    {
        foreach (WorldPeer peer in World.Peers.Where(static peer => peer.ConnectingTo >= 0))
        {
            long to = peer.ConnectingTo;
            if (BlockedPorts.TryGetValue(to, out bool refuses) || World.IsCut(peer.Sid, to))
                peer.StopConnecting();
            if (refuses)
                peer.Turn(core => core.LeaderUnreachable(to));
        }

        // A choice whose delegate target is a server is a disk operation.
        List<Action> choices = World.Choices().FindAll(choice => choice.Target is not WorldPeer peer || IsDiskDone(peer.Sid));
        if (choices.Count == 0)
        {
            World.Advance(TimeStep);
        }
        else
        {
            Action choice = choices[World.Chance.Next(choices.Count)];
            if (choice.Target is WorldPeer peer)
                _diskBusySince.Remove(peer.Sid);
            choice();
        }

        World.Wires.RemoveAll(static wire => wire.IsOver);
        World.Check.AfterStep();
    }

    private bool IsDiskDone(long sid)
    {
        _diskBusySince.TryAdd(sid, World.Now);
        return World.Now - _diskBusySince[sid] >= DiskDelays.GetValueOrDefault(sid);
    }
}
