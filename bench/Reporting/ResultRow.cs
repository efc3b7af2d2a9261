namespace Coordination.Bench.Reporting;

/// <summary>How a result is compared with its performance target.</summary>
internal enum TargetKind
{
    /// <summary>The result must be at least this multiple of the Apache result. Used for throughput.</summary>
    AtLeastTimesApache,

    /// <summary>The result must be at most this multiple of the Apache result. Used for time, CPU and memory.</summary>
    AtMostTimesApache,

    /// <summary>The result must not exceed this absolute value.</summary>
    AtMost,
}

/// <summary>One metric of one workload: the results of Coordination, Apache and the stub in the same run, and the target.</summary>
internal sealed record ResultRow
{
    /// <summary>A throughput target is capped at this fraction of the stub server's throughput in the same run.</summary>
    public const double ShareOfStub = 0.8;

    /// <summary>The workload, for example "get 10x10".</summary>
    public required string WorkloadName { get; init; }

    /// <summary>The metric and its unit, for example "CPU µs/op".</summary>
    public required string MetricName { get; init; }

    public required double Coordination { get; init; }

    /// <summary>Apache's result; NaN if it was not measured.</summary>
    public double Apache { get; init; } = double.NaN;

    /// <summary>The stub's result; NaN if the workload has no stub.</summary>
    public double Stub { get; init; } = double.NaN;

    public required TargetKind Kind { get; init; }

    /// <summary>The target, as a ratio or an absolute value.</summary>
    public required double Threshold { get; init; }

    public string Note { get; init; } = "";

    /// <summary>Whether the result is itself a ratio, of two measurements of Coordination.</summary>
    public bool IsRatio { get; init; }

    public double Ratio => IsRatio ? Coordination : Coordination / Apache;

    /// <summary>Whether the target is capped, because not even a server that does no work could reach it.</summary>
    public bool IsCapped => Kind == TargetKind.AtLeastTimesApache && Stub * ShareOfStub < Threshold * Apache;

    /// <summary>Whether all results that are needed to check the target were measured.</summary>
    public bool IsMeasured => !double.IsNaN(Coordination) && (Kind == TargetKind.AtMost || !double.IsNaN(Apache));

    public bool IsMet => Kind switch
    {
        _ when !IsMeasured => false,
        TargetKind.AtLeastTimesApache => Coordination >= (IsCapped ? Stub * ShareOfStub : Threshold * Apache),
        TargetKind.AtMostTimesApache => Ratio <= Threshold,
        _ => Coordination <= Threshold,
    };
}
