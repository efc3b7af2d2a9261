using Coordination.Simulation.Clients;

namespace Coordination.Simulation;

/// <summary>The clients' workload.</summary>
internal sealed record WorkloadRates
{
    /// <summary>Weights in the order of <see cref="OperationKind"/>.</summary>
    public required int[] Weights { get; init; }

    /// <summary>The number of distinct znode names at each level.</summary>
    public required int Names { get; init; }

    /// <summary>The maximum number of requests in flight per client.</summary>
    public required int Depth { get; init; }

    /// <summary>How many of 1,000 values may span several disk sectors.</summary>
    public required int LargeValues { get; init; }

    /// <summary>How many of 1,000 clients never write. Such a client needs a quorum only to open a session or to sync.</summary>
    public required int Readers { get; init; }

    /// <summary>Equal weights for the given operations, and zero for all others.</summary>
    public static int[] Only(params ReadOnlySpan<OperationKind> kinds)
    {
        int[] weights = new int[OperationKinds.Count];
        foreach (OperationKind operation in kinds)
            weights[(int)operation] = 1;
        return weights;
    }

    public static WorkloadRates Draw(RandomSource random)
    {
        int[] weights = new int[OperationKinds.Count];

        // The weights of the operations after Move are drawn elsewhere.
        for (int i = 0; i <= (int)OperationKind.Move; i++)
            weights[i] = random.NextBool(700) ? random.Between(1, 20) : 0;
        weights[(int)OperationKind.Create] = random.Between(5, 30);
        weights[(int)OperationKind.SetData] = random.Between(5, 30);
        weights[(int)OperationKind.ChangeMembers] = weights[(int)OperationKind.ReadMembers] = 0;
        weights[(int)OperationKind.CloseSession] = Math.Min(weights[(int)OperationKind.CloseSession], 1);
        weights[(int)OperationKind.Move] = Math.Min(weights[(int)OperationKind.Move], 2);
        return new WorkloadRates
        {
            Weights = weights,
            Names = random.Of(2, 3, 5),
            Depth = random.Of(1, 1, 1, 3, 10),
            LargeValues = random.Of(20, 20, 50, 400),
            Readers = random.Of(0, 100, 300),
        };
    }
}
