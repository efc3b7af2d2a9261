using Coordination.Server.Replication;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation;

/// <summary>Injects random faults until <see cref="End"/> is called.</summary>
internal sealed class Faults(SimulatedCluster cluster, RandomSource random)
{
    private readonly HashSet<long> _failing = [];

    // The random source of the current fault, so that its draws do not affect other faults.
    private RandomSource _faultRandom = random.Fork();
    private RandomSource _round = new(0);
    private int _rounds;
    private bool _hasEnded;

    public bool HasEnded => _hasEnded;

    /// <summary>How often each kind of fault was injected.</summary>
    public SortedDictionary<string, int> Counts { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether any disk has been full during the run. If so, the checks accept rejected writes.</summary>
    public bool HaveFilledDisk { get; private set; }

    public DiskLosses Disks { get; } = new(cluster);

    /// <summary>Servers that stay down after all other faults have healed.</summary>
    public HashSet<long> Lost { get; } = [];

    public void Begin() => Next();

    /// <summary>Ends fault injection and heals all faults.</summary>
    /// <param name="mayLose">Whether a minority may stay down permanently.</param>
    public void End(bool mayLose)
    {
        _hasEnded = true;
        cluster.Network.Heal();
        if (mayLose && random.NextBool(300) && cluster.Plan is { Voters: > 1, Reconfigures: false })
        {
            int lost = random.Between(1, (cluster.Plan.Voters - 1) / 2);
            while (Lost.Count < lost)
                Lost.Add(1 + random.Below(cluster.Plan.Voters));

            // With weighted votes, even a minority of the servers may be essential for a quorum.
            if (Disks.AreReliableQuorum(except: Lost))
                cluster.Probes.Hit("minority-lost-for-good");
            else
                Lost.Clear();
        }

        foreach (SimulatedServer server in cluster.Servers)
        {
            // Usually wipe a member that has foreign data. Sometimes it keeps running with that data.
            if (server.Condition.IsForeign && !(mayLose && random.NextBool(500)))
                Disks.Wipe(server);
            server.Disk.FailSyncAt = server.Disk.FailWriteAt = 0;
            server.SetDiskFull(false);
            server.DiskJobs.ExtraLatency = 0;
            server.CancelPowerLoss();
            if (Lost.Contains(server.Sid))
            {
                if (server.IsUp)
                    Stop(server, isPower: true);
            }
            else if (!server.IsUp)
            {
                server.Start();
            }
        }
    }

    /// <summary>Counts a fault that is about to happen, unless the shrinker has removed it from the run.</summary>
    public bool Allow(string name)
    {
        if (!cluster.Decisions.Allow(new Decision(0, _rounds, name)))
            return false;
        Count(name, 0);
        return true;
    }

    /// <summary>Returns whether a disk failure was injected into the server, and clears the record of it.</summary>
    public bool MayFail(SimulatedServer server) => _failing.Remove(server.Sid);

    public void FailSync(SimulatedServer victim)
    {
        _failing.Add(victim.Sid);
        victim.FailNextSync();
    }

    /// <summary>Kills a server's process or cuts its machine's power.</summary>
    public void Stop(SimulatedServer server, bool isPower, PowerLoss? loss = null)
    {
        cluster.Trace.Add(cluster.Now, server.Sid, isPower ? "loses power" : "is killed", server.Shadow.DurableCount);
        bool wasLeading = server.IsLeading;
        if (isPower)
            server.LosePower(loss);
        else
            server.Kill();
        cluster.Network.Stopped(server, isSilent: isPower && _faultRandom.NextBool(500));
        foreach (Clients.SimulatedClient client in cluster.Clients)
            client.OnServerStopped(server);
        if (wasLeading)
            cluster.Probes.Hit("leader-ended");
    }

    /// <summary>Executes a scheduled power loss, unless fault injection has ended.</summary>
    public void ExecutePowerLoss(SimulatedServer server)
    {
        if (!_hasEnded)
            Stop(server, isPower: true);
    }

    /// <summary>Chooses and injects one round of random faults.</summary>
    public void Decide()
    {
        if (_hasEnded)
            return;

        _round = random.Fork();
        _rounds++;
        FaultRates rates = cluster.Plan.Faults;
        Try(rates.Kill, nameof(rates.Kill), static (faults, victim) => faults.Stop(victim, isPower: false), isUp: true);
        Try(rates.PowerLoss, nameof(rates.PowerLoss), static (faults, victim) => faults.CutPower(victim), isUp: true);
        Try(rates.Snapshot, nameof(rates.Snapshot), static (_, victim) => victim.BeginSnapshot(), isUp: true);
        Try(rates.Restart, nameof(rates.Restart), static (_, victim) => victim.Start(), isUp: false);
        Try(rates.Pause, nameof(rates.Pause), static (faults, victim) => faults.Pause(victim), isUp: true);
        Try(rates.SlowDisk, nameof(rates.SlowDisk), static (faults, victim) => victim.DelayDisk(faults.Duration()), isUp: true);
        Try(rates.FailSync, nameof(rates.FailSync), static (faults, victim) => faults.FailSync(victim), isUp: true);
        Try(rates.WallJump, nameof(rates.WallJump), static (faults, victim) => faults.SetWallClock(victim), isUp: true);
        Try(rates.HandOver, nameof(rates.HandOver), static (faults, victim) => faults.HandOver(victim), isUp: true);
        if (NextBool(rates.Blackout, nameof(rates.Blackout)))
            Blackout();
        if (NextBool(rates.Cut, nameof(rates.Cut)))
            Cut();
        if (NextBool(rates.Heal, nameof(rates.Heal)))
            cluster.Network.Heal();
        if (NextBool(rates.Break, nameof(rates.Break)) && cluster.Network.Wires.Count > 0)
            cluster.Network.Break(cluster.Network.Wires[_faultRandom.Below(cluster.Network.Wires.Count)]);
        if (NextBool(rates.BreakClient, nameof(rates.BreakClient)))
            cluster.Clients[_faultRandom.Below(cluster.Clients.Length)].LoseConnection();
        Try(rates.FillDisk, nameof(rates.FillDisk), static (faults, victim) => faults.FillDisk(victim), isUp: true);
        Try(rates.LackRoom, nameof(rates.LackRoom), static (faults, victim) => faults.FailWrite(victim), isUp: true);
        Try(rates.LoseDisk, nameof(rates.LoseDisk), static (faults, victim) => faults.Disks.TryLose(victim), isUp: true);
        Try(rates.SetBackDisk, nameof(rates.SetBackDisk), static (faults, victim) => faults.SetBackDisk(victim), isUp: true);
        Try(rates.BlockPort, nameof(rates.BlockPort), static (faults, victim) => faults.BlockPort(victim), isUp: true);
        Try(rates.DamageFile, nameof(rates.DamageFile), static (faults, victim) => faults.Disks.TryDamage(victim, faults._faultRandom), isUp: true);
        Try(rates.ForeignDisk, nameof(rates.ForeignDisk), static (faults, victim) => faults.Disks.TryUseForeignDisk(victim, faults._faultRandom), isUp: true);
        Try(rates.DegradeDisk, nameof(rates.DegradeDisk), static (faults, victim) => faults.DegradeDisk(victim), isUp: true);
        Next();
    }

    private void Next() =>
        cluster.Events.Add(cluster.Now + random.Exponential(cluster.Plan.FaultInterval), new SimulatedEvent(EventKind.Fault, null));

    private bool NextBool(int rate, string name)
    {
        _faultRandom = _round.Fork();
        return _faultRandom.NextBool(rate) && Allow(name);
    }

    private void Try(int rate, string name, Action<Faults, SimulatedServer> fault, bool isUp)
    {
        _faultRandom = _round.Fork();
        if (!_faultRandom.NextBool(rate))
            return;

        SimulatedServer victim = _faultRandom.NextBool(500) && cluster.Leader is { } leader ? leader : cluster.Servers[_faultRandom.Below(cluster.Servers.Length)];
        if (victim.IsUp != isUp || !cluster.Decisions.Allow(new Decision(0, _rounds, name)))
            return;
        Count(name, victim.Sid);
        fault(this, victim);
    }

    private void Count(string name, long sid)
    {
        Counts[name] = Counts.GetValueOrDefault(name) + 1;
        cluster.Trace.Add(cluster.Now, sid, "fault", _rounds, 0, name);
    }

    private long Duration() => _faultRandom.Exponential(cluster.Plan.Tick * 1000L * _faultRandom.Of(1, 3, 10));

    private void Pause(SimulatedServer victim) => victim.Pause(cluster.Now + Duration(), readsClientsFirst: _faultRandom.NextBool(500));

    private void DegradeDisk(SimulatedServer victim)
    {
        // Usually heal the other disks, because a member reacts only if the quorum is faster.
        bool wasSlow = victim.DiskJobs.ExtraLatency > 0;
        if (_faultRandom.NextBool(800))
            Array.ForEach(cluster.Servers, static server => server.DiskJobs.ExtraLatency = 0);
        victim.DiskJobs.ExtraLatency = wasSlow ? 0 : _faultRandom.Of(300_000, 800_000, 2_000_000);
    }

    private void BlockPort(SimulatedServer victim)
    {
        if (_faultRandom.NextBool(500))
            cluster.Network.BlockQuorumPort(victim.Sid);
        else
            cluster.Network.BlockElectionPort(victim.Sid, alsoOutgoing: _faultRandom.NextBool(500));
    }

    private void CutPower(SimulatedServer victim)
    {
        if (_faultRandom.NextBool(500))
            victim.SchedulePowerLoss();
        else
            Stop(victim, isPower: true);
    }

    private void SetWallClock(SimulatedServer victim) => victim.SetWallClock(_faultRandom.Between(-3_600_000, 3_600_000));

    private void FailWrite(SimulatedServer victim)
    {
        _failing.Add(victim.Sid);
        victim.Disk.FailWriteAt = victim.Disk.Writes + 1;
    }

    private void SetBackDisk(SimulatedServer victim)
    {
        if (Disks.HasCopyOf(victim))
            Disks.TrySetBack(victim);
        else
            Disks.TryCopy(victim);
    }

    private void FillDisk(SimulatedServer victim)
    {
        HaveFilledDisk = true;
        bool isFull = !victim.IsDiskFull;

        // Sometimes fill or free the disks of all machines at once.
        bool isEverywhere = _faultRandom.NextBool(200);
        foreach (SimulatedServer server in cluster.Servers)
        {
            if (isEverywhere || server == victim)
                server.SetDiskFull(isFull);
        }
    }

    private void HandOver(SimulatedServer victim)
    {
        if (!victim.IsLeading || victim.PausedUntil > cluster.Now)
            return;
        long to = 1 + _faultRandom.Below(cluster.Servers.Length);
        cluster.Probes.Hit("hand-over");
        victim.RunIteration((Replica replica) => replica.Ensemble!.TransferLeadershipTo(to));
    }

    private void Blackout()
    {
        foreach (SimulatedServer server in cluster.Servers)
        {
            if (server.IsUp)
                Stop(server, isPower: true);
        }

        foreach (SimulatedServer server in cluster.Servers)
        {
            if (_faultRandom.NextBool(700))
                server.Start();
        }
    }

    private void Cut()
    {
        int servers = cluster.Servers.Length;
        if (servers == 1)
            return;
        int one = 1 + _faultRandom.Below(servers);
        switch (_faultRandom.Below(6))
        {
            case 0:
                ForOthers(one, other => Both(one, other));
                break;
            case 1:
                ForOthers(one, other => cluster.Network.Cut(other, one));
                break;
            case 2:
                ForOthers(one, other => cluster.Network.Cut(one, other));
                break;
            case 3:
                Split();
                break;
            case 4:
                // Cut all links except those of one server.
                for (int i = 1; i <= servers; i++)
                    ForOthers(i, other => CutUnless(i, other, one));
                break;
            default:
                cluster.Network.Cut(one, 1 + _faultRandom.Below(servers));
                break;
        }
    }

    private void CutUnless(int from, int to, int bridge)
    {
        if (from != bridge && to != bridge && _faultRandom.NextBool(700))
            cluster.Network.Cut(from, to);
    }

    private void Split()
    {
        int side = _faultRandom.Below(1 << cluster.Servers.Length);
        for (int i = 1; i <= cluster.Servers.Length; i++)
            ForOthers(i, other =>
            {
                if ((side >> i & 1) != (side >> other & 1))
                    cluster.Network.Cut(i, other);
            });
    }

    private void Both(int one, int other)
    {
        cluster.Network.Cut(one, other);
        cluster.Network.Cut(other, one);
    }

    private void ForOthers(int one, Action<int> action)
    {
        for (int other = 1; other <= cluster.Servers.Length; other++)
        {
            if (other != one)
                action(other);
        }
    }
}
