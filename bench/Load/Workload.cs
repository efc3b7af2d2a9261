namespace Coordination.Bench.Load;

internal enum Workload
{
    /// <summary>New persistent znodes under one parent.</summary>
    Create,

    /// <summary>setData on the session's own znode.</summary>
    Set,

    /// <summary>getData on the session's own znode.</summary>
    Get,

    /// <summary>Nine gets, one set.</summary>
    Mixed,

    /// <summary>A sync and a getData in one send, which count as one linearizable read.</summary>
    SyncedGet,

    /// <summary>Deletes the znodes that <see cref="Create"/> made. It is not measured.</summary>
    Delete,
}

/// <summary>One benchmark case: a workload with its concurrency and value size.</summary>
/// <param name="Sessions">The number of sessions, each with its own connection.</param>
/// <param name="Pipeline">The number of requests that each session keeps in flight.</param>
internal readonly record struct Cell(Workload Workload, int Sessions, int Pipeline, int ValueSize);

/// <summary>The result of one run of a <see cref="Cell"/>.</summary>
internal sealed record Sample
{
    public required long Operations { get; init; }

    public required double Seconds { get; init; }

    public required double P50 { get; init; }

    public required double P99 { get; init; }

    /// <summary>Server CPU, microseconds per operation.</summary>
    public double ServerCpu { get; init; }

    /// <summary>
    /// The share of one core that the load generator used. Near 1, the generator is the bottleneck instead of the server.
    /// </summary>
    public double GeneratorLoad { get; init; }

    public long ResidentBytes { get; init; }

    public double PerSecond => Operations / Seconds;
}
