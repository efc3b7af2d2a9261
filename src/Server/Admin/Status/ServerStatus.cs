using System.Collections.Immutable;
using Coordination.Server.Statistics;

namespace Coordination.Server.Admin;

/// <summary>
/// An immutable snapshot of a server, taken on the event loop. <c>mntr</c>, the meter, Prometheus, the AdminServer and the health checks
/// are rendered from it, on any thread. Its size does not depend on the number of znodes, watches or connections.
/// </summary>
internal sealed record ServerStatus
{
    /// <summary>Apache's name for the role: standalone, leader, follower, observer, read-only or leaderelection.</summary>
    public required string Mode { get; init; }

    /// <summary>The member's id, or null for a standalone server.</summary>
    public required long? ServerId { get; init; }

    public required long LastZxid { get; init; }

    public required bool IsServing { get; init; }

    public required bool IsReadOnly { get; init; }

    /// <summary>Whether writes are rejected because disks are nearly full.</summary>
    public required bool RefusesWrites { get; init; }

    public required bool IsMemoryNearlyFull { get; init; }

    /// <summary>Whether new sessions are rejected after a restore.</summary>
    public bool IsHeld { get; init; }

    /// <summary>Why the server cannot commit a write now, or null if it can.</summary>
    public required string? NotReadyReason { get; init; }

    /// <summary>The metrics, named as in Apache. A metric that the server does not measure is omitted instead of reported as 0.</summary>
    public required ImmutableArray<Metric> Metrics { get; init; }

    /// <summary>The value of a server-wide numeric metric, or null if the server does not report it.</summary>
    public long? this[string name] => (long?)Find<NumberMetric>(name).FirstOrDefault()?.Value;

    public IEnumerable<T> Find<T>(string name)
        where T : Metric => Metrics.Where(metric => metric.Name == name).OfType<T>();
}

internal abstract record Metric(string Name)
{
    /// <summary>The member id, port, application or top-level znode that the metric describes, or null if it describes the whole server.</summary>
    public string? Key { get; init; }
}

internal sealed record TextMetric(string Name, string Text) : Metric(Name);

internal sealed record NumberMetric(string Name, double Value, NumberKind Kind = NumberKind.Gauge) : Metric(Name);

/// <param name="Totals">The count, sum, minimum and maximum since the start or the last reset.</param>
/// <param name="Percentiles">The percentiles since the start or the last reset. Empty unless Apache's <c>mntr</c> has them.</param>
/// <param name="Recent">The percentiles of the last few minutes, for Prometheus. NaN if nothing was measured in that time.</param>
internal sealed record SummaryMetric(string Name, Summary Totals, ImmutableArray<Quantile> Percentiles, ImmutableArray<Quantile> Recent)
    : Metric(Name);

internal readonly record struct Quantile(double Share, double Value);

internal enum NumberKind
{
    Gauge,

    /// <summary>A gauge that <c>mntr</c> always prints with a decimal point.</summary>
    Fraction,

    Counter,
}
