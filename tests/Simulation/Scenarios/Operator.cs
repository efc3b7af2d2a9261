using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>The steps of the procedures in docs/server/repair.md, for an ensemble of three.</summary>
internal sealed class Operator(ScenarioContext context)
{
    /// <summary>The number of permutations in which three members can start. Consecutive seeds cover them all.</summary>
    public const int StartOrderCount = 6;

    private static readonly long[][] StartOrders = [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];

    private readonly RandomSource _random = new(context.Cluster.Plan.Seed ^ 0x0BE7);

    /// <summary>Stops all members once every serving member has the whole history, so that any member's data can be kept.</summary>
    public void StopAll()
    {
        SimulatedServer[] serving = [.. context.Cluster.Servers.Where(static server => server.IsServing)];
        context.Until("no write is in flight", () => Array.TrueForAll(
            serving, server => !server.IsDiskBusy && Array.TrueForAll(serving, other => other.Shadow.Last == server.Shadow.Durable)));
        foreach (SimulatedServer server in context.Cluster.Servers.Where(static server => server.IsUp))
            context.Kill(server.Sid);
    }

    /// <summary>Stops all members, and creates <c>accept-data-loss</c> on one.</summary>
    public void AcceptDataLoss(long sid)
    {
        StopAll();
        context.Server(sid).AcceptDataLoss();
    }

    /// <summary>
    /// Stops all members, wipes all except the given one, and creates the <c>initialize</c> file on one of the wiped members.
    /// </summary>
    public void KeepHistoryOf(long sid)
    {
        StopAll();
        SimulatedServer[] others = [.. context.Cluster.Servers.Where(server => server.Sid != sid)];
        int initialized = _random.Below(others.Length);
        others[initialized].Initialize();
        others[1 - initialized].LoseDisk();
    }

    /// <summary>Starts the members in an order chosen by the seed, with pauses and restarts in between. All must then serve.</summary>
    public void StartAll()
    {
        foreach (long sid in StartOrders[(context.Cluster.Plan.Seed + StartOrderCount - 1) % StartOrderCount])
        {
            context.Start(sid);
            context.Pass(_random.Of(1, 3, 12));
            if (_random.NextBool(500))
                Restart(_random.Of<SimulatedServer>([.. context.Cluster.Servers.Where(static server => server.IsUp)]).Sid);
        }

        context.RequireAllToServe();
    }

    /// <summary>Restarts a member's process or its machine.</summary>
    public void Restart(long sid)
    {
        if (_random.NextBool(500))
            context.Kill(sid);
        else
            context.LosePower(sid);
        context.Start(sid);
    }
}
