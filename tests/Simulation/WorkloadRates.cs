using Coordination.Simulation.Clients;

namespace Coordination.Simulation;

/// <summary>The clients' workload.</summary>
internal sealed record WorkloadRates
{
    /// <summary>Weights in the order of <see cref="Deed"/>.</summary>
    public required int[] Weights { get; init; }

    /// <summary>The number of distinct znode names at each level.</summary>
    public required int Names { get; init; }

    /// <summary>The maximum number of requests in flight per client.</summary>
    public required int Depth { get; init; }

    /// <summary>How many of 1,000 values may span several disk sectors.</summary>
    public required int LargeValues { get; init; }

    /// <summary>How many of 1,000 clients never write. They wait for a quorum only to open a session or to sync.</summary>
    public required int Readers { get; init; }

    /// <summary>Equal weights for the given operations, and zero for all others.</summary>
    public static int[] Only(params ReadOnlySpan<Deed> deeds)
    {
        int[] weights = new int[Deeds.Count];
        foreach (Deed deed in deeds)
            weights[(int)deed] = 1;
        return weights;
    }

    public static WorkloadRates Draw(Chance chance)
    {
        int[] weights = new int[Deeds.Count];

        // The weights of the operations after Move are drawn elsewhere.
        for (int i = 0; i <= (int)Deed.Move; i++)
            weights[i] = chance.Happens(700) ? chance.Between(1, 20) : 0;
        weights[(int)Deed.Create] = chance.Between(5, 30);
        weights[(int)Deed.SetData] = chance.Between(5, 30);
        weights[(int)Deed.ChangeMembers] = weights[(int)Deed.ReadMembers] = 0;
        weights[(int)Deed.CloseSession] = Math.Min(weights[(int)Deed.CloseSession], 1);
        weights[(int)Deed.Move] = Math.Min(weights[(int)Deed.Move], 2);
        return new WorkloadRates
        {
            Weights = weights,
            Names = chance.Of(2, 3, 5),
            Depth = chance.Of(1, 1, 1, 3, 10),
            LargeValues = chance.Of(20, 20, 50, 400),
            Readers = chance.Of(0, 100, 300),
        };
    }
}
