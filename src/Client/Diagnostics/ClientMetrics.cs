using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// The client's metrics. They cost almost nothing without a listener. Listeners run on the measuring thread, possibly under the I/O lock,
/// so their exceptions are caught here.
/// </summary>
/// <param name="factory">The application's meter factory, or null to use the meter that all such clients share.</param>
/// <param name="name">The tag value that distinguishes this client from others in the process, or null for no tag.</param>
/// <param name="disabled">Whether to create no instruments.</param>
internal sealed class ClientMetrics(IMeterFactory? factory, string? name, bool disabled) : IDisposable
{
    // Buckets in seconds, from a local read to a call that waits through an outage. The default buckets assume milliseconds.
    private static readonly InstrumentAdvice<double> DurationBuckets = new()
    {
        HistogramBucketBoundaries = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30],
    };

    private static readonly SharedMeter<Instruments> Shared = new(CoordinationDiagnostics.MeterName, static meter => new(meter));
    private static readonly ConditionalWeakTable<Meter, Lazy<Instruments>> OfMeters = [];

    private readonly KeyValuePair<string, object?>[] _client = name is null ? [] : [new("coordination.client", name)];
    private Instruments? _instruments;
    private int _pendingDeletes;
    private IDisposable? _gauges;

    public bool MeasuresDuration => _instruments is { Duration.Enabled: true };

    public int PendingDeletes => Volatile.Read(ref _pendingDeletes);

    /// <summary>Reports the client until <see cref="Dispose"/>, which the client calls once.</summary>
    public void Show(SessionLoop loop)
    {
        if (!disabled)
            _instruments = factory is null ? Shared.Join() : InstrumentsOf(factory);
        _gauges = _instruments?.Gauges.Add(loop, this, _client);
    }

    /// <summary>Records the duration of an operation.</summary>
    /// <param name="error">The exception type or the server's error code, or null on success.</param>
    public void Operation(string operation, TimeSpan elapsed, string? error)
    {
        if (!MeasuresDuration)
            return;

        var tags = new TagList(_client) { { "coordination.operation", operation } };
        if (error is not null)
            tags.Add("error.type", error);
        try
        {
            _instruments!.Duration.Record(elapsed.TotalSeconds, tags);
        }
        catch (Exception)
        {
            // A failing listener must not fail the call.
        }
    }

    public void Reconnected() => Count(_instruments?.Reconnects);

    public void SessionLost() => Count(_instruments?.LostSessions);

    public void OutcomeUnknown() => Count(_instruments?.UnknownOutcomes);

    /// <summary>Adds 1 when a guaranteed delete begins, or -1 when it ends.</summary>
    public void PendingDelete(int change) => Interlocked.Add(ref _pendingDeletes, change);

    /// <inheritdoc/>
    public void Dispose()
    {
        _gauges?.Dispose();
        if (_instruments is not null)
            Shared.Leave(_instruments);
    }

    private static Instruments InstrumentsOf(IMeterFactory host)
    {
        // A gauge cannot be removed from its meter, so the meter's clients share one set of instruments.
        Instruments instruments = OfMeters.GetValue(host.Create(CoordinationDiagnostics.MeterName), static meter => new(() => new(meter))).Value;
        Shared.ReplaceAfter(instruments.LostSessions);
        return instruments;
    }

    private void Count(Counter<long>? counter)
    {
        try
        {
            counter?.Add(1, _client);
        }
        catch (Exception)
        {
            // A failing listener must not affect the session.
        }
    }

    private sealed class Instruments(Meter meter)
    {
        public Histogram<double> Duration { get; } = meter.CreateHistogram(
            "coordination.client.operation.duration", "s", "Duration of client operations.", tags: null, DurationBuckets);

        public Counter<long> Reconnects { get; } = meter.CreateCounter<long>(
            "coordination.client.reconnects", "{connection}", "Number of connections established after a connection loss.");

        public Counter<long> LostSessions { get; } = meter.CreateCounter<long>(
            "coordination.client.sessions.lost", "{session}", "Number of sessions that expired or were presumed lost.");

        public Counter<long> UnknownOutcomes { get; } = meter.CreateCounter<long>(
            "coordination.client.outcomes.unknown", "{write}", "Number of writes whose outcome is unknown because the response was lost.");

        public ClientGauges Gauges { get; } = new(meter);
    }
}
