using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Ensemble;

/// <summary>
/// A simulated ensemble with its clients, network, disks and clocks. Events run one at a time, and a seed determines all of them. Times are
/// in virtual microseconds.
/// </summary>
internal sealed class SimulatedCluster
{
    /// <summary>The wall-clock time at the start of a run, in Unix milliseconds.</summary>
    public const long Epoch = 1_700_000_000_000;

    private const long MaxSteps = 20_000_000;

    private ulong _hash = 0xCBF29CE484222325;

    public SimulatedCluster(RunPlan plan)
    {
        Plan = plan;
        Decisions = new Decisions(plan.Kept);
        RandomSource random = new(plan.Seed ^ 0x5DEECE66D);
        List<QuorumMember> members = [];
        for (long sid = 1; sid <= plan.Voters + plan.Observers; sid++)
            members.Add(MemberOf(sid, sid <= plan.Voters ? QuorumRole.Participant : QuorumRole.Observer));

        Configuration = plan.Kinds.Weigh(new QuorumConfiguration(members, 0));
        int servers = members.Count + plan.Spares;
        Network = new Network(this, servers, random.Fork());
        Committed = new CommittedSequence(this);
        Rules = new InvariantChecker(this);
        Servers = [.. Enumerable.Range(1, servers).Select(sid => new SimulatedServer(this, sid, random.Fork()))];
        Model = new Model(this);
        Clients = [.. Enumerable.Range(1, plan.Clients).Select(number => new SimulatedClient(this, number, random.Fork()))];
        Faults = new Faults(this, random.Fork());
    }

    public RunPlan Plan { get; }

    public Decisions Decisions { get; }

    public long Now { get; private set; }

    public EventQueue Events { get; } = new();

    public StepTrace Trace { get; } = new();

    public Probes Probes { get; } = new();

    /// <summary>The ensemble's initial configuration.</summary>
    public QuorumConfiguration Configuration { get; }

    /// <summary>The servers in order of id, including non-members.</summary>
    public SimulatedServer[] Servers { get; }

    public SimulatedClient[] Clients { get; }

    public Network Network { get; }

    public CommittedSequence Committed { get; }

    public InvariantChecker Rules { get; }

    /// <summary>The expected state of the tree and the sessions.</summary>
    public Model Model { get; }

    public Faults Faults { get; }

    public long Steps { get; private set; }

    public long Commits { get; set; }

    /// <summary>A hash of all events so far, for checking that a run is deterministic.</summary>
    public ulong Hash => _hash;

    public static QuorumMember MemberOf(long sid, QuorumRole role, bool hasMoved = false) => new(
        sid, role, [new QuorumAddress(hasMoved ? "127.0.0.2" : "127.0.0.1", (int)(2000 + sid), (int)(3000 + sid))],
        new HostPort("127.0.0.1", (int)(4000 + sid)));

    public SimulatedServer Server(long sid) => Servers[sid - 1];

    /// <summary>The leader; null unless exactly one server leads.</summary>
    public SimulatedServer? Leader
    {
        get
        {
            SimulatedServer? leader = null;
            foreach (SimulatedServer server in Servers)
            {
                if (!server.IsLeading)
                    continue;
                if (leader is not null)
                    return null;
                leader = server;
            }

            return leader;
        }
    }

    public void Step()
    {
        SimulatedEvent what = Events.Take(out long time);
        Now = Math.Max(Now, time);
        if (what.Server is { } server && server.PausedUntil > Now)
        {
            server.Waiting += what.HasWaited ? 0 : 1;
            int lag = server.ReadsClientsFirst && what.Kind != EventKind.ServerArrival ? 1 : 0;
            Events.Add(server.PausedUntil + lag, what with { HasWaited = true });
            return;
        }

        if (what.HasWaited)
            what.Server!.Waiting--;
        if (++Steps > MaxSteps)
            throw new ViolationException("L2", $"{Steps} steps in {Now / 1000} ms\n  {Describe()}");
        Mix(((ulong)time << 8) ^ (ulong)what.Kind);
        try
        {
            Happen(what);
        }
        catch (Exception stopped) when (stopped is not ViolationException)
        {
            throw new ViolationException("stopped", $"{what.Server}: {stopped.GetType().Name}: {stopped.Message}", stopped);
        }

        if (what.Server is { } touched)
            Mix(((ulong)touched.Sid << 56) ^ touched.StateHash);
    }

    /// <summary>Processes events until the given time or step number is reached.</summary>
    public void RunUntil(long time, long lastStep = long.MaxValue)
    {
        bool hasEnded = false;
        Action end = () => hasEnded = true;
        Events.Add(time, new SimulatedEvent(EventKind.Call, null, end));
        while (!hasEnded && Steps < lastStep)
            Step();
    }

    public string Describe() => string.Join("\n  ", Servers.Select(static server => server.ToString()))
        + "\n  " + string.Join("\n  ", Network.Wires);

    public void Mix(ulong value) => _hash = (System.Numerics.BitOperations.RotateLeft(_hash, 23) ^ value) * 0x9E3779B97F4A7C15;

    private void Happen(in SimulatedEvent what)
    {
        switch (what.Kind)
        {
            case EventKind.Timer:
                what.Server!.Timer(what.Number);
                break;
            case EventKind.DiskDone:
                what.Server!.DiskDone(what.Number);
                break;
            case EventKind.PeerArrival:
                Network.Arrive((PeerEnd)what.Target!);
                break;
            case EventKind.Notification:
                Network.Arrive((ElectionPair)what.Target!);
                break;
            case EventKind.ServerArrival:
                what.Server!.Connections.Arrived((ClientWire)what.Target!);
                break;
            case EventKind.ClientArrival:
                ((ClientWire)what.Target!).Client.Arrived((ClientWire)what.Target!);
                break;
            case EventKind.ClientActs:
                ((SimulatedClient)what.Target!).Act(what.Number);
                break;
            case EventKind.Fault:
                Faults.Decide();
                break;
            default:
                ((Action)what.Target!)();
                break;
        }
    }
}
