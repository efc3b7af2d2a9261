using Coordination.Simulation.Clients;

namespace Coordination.Simulation;

internal sealed record WorkloadRates
{
    /// <summary>The relative frequency of each operation, indexed by <see cref="OperationKind"/>.</summary>
    public required int[] Weights { get; init; }

    /// <summary>The number of distinct znode names at each level.</summary>
    public required int Names { get; init; }

    /// <summary>The maximum number of requests in flight per client.</summary>
    public required int Depth { get; init; }

    /// <summary>The number of znode values per thousand that may span several disk sectors.</summary>
    public required int LargeValues { get; init; }

    /// <summary>The number of clients per thousand that never write. They need a quorum only to open a session or to sync.</summary>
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

        // Skip ChangeQuota, the only kind after Move. RunPlan sets its weight in runs with quotas.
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
