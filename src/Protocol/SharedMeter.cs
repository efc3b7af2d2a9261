using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;

namespace Coordination.Protocol;

/// <summary>The instruments of all clients, all recipes or all servers that have no <see cref="IMeterFactory"/>.</summary>
/// <remarks>
/// When a meter is disposed, OpenTelemetry stops listening to every existing instrument with the same names. So this meter is disposed only
/// together with a host's, and is replaced at once. A <c>MetricCollector</c> would not follow, so that happens only if a listener does.
/// Its users read <see cref="Current"/> for each measurement.
/// </remarks>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "It lives as long as the process.")]
internal sealed class SharedMeter<TInstruments>
    where TInstruments : class
{
    private readonly string _name;
    private readonly Func<Meter, TInstruments> _publish;
    private readonly Lock _gate = new();
    private readonly MeterListener _disposals = new();
    private readonly ConditionalWeakTable<Meter, Instrument> _watched = [];
    private Meter? _meter;
    private volatile TInstruments? _current;

    /// <param name="name">The name of the meter.</param>
    /// <param name="publish">Creates the instruments on a new meter.</param>
    public SharedMeter(string name, Func<Meter, TInstruments> publish)
    {
        (_name, _publish) = (name, publish);
        _disposals.MeasurementsCompleted = (_, _) => Replace();
    }

    /// <summary>Raised after <see cref="Current"/> has been replaced.</summary>
    public event EventHandler? Replaced;

    public TInstruments Current => _current ?? Create();

    /// <summary>Replaces <see cref="Current"/> when the meter of this instrument is disposed, if a listener will follow.</summary>
    public void ReplaceAfter(Instrument instrument)
    {
        // Enabling an instrument a second time would also raise the event.
        if (_watched.TryAdd(instrument.Meter, instrument))
            _disposals.EnableMeasurementEvents(instrument);
    }

    private TInstruments Create()
    {
        lock (_gate)
            return _current ??= _publish(_meter ??= new(_name));
    }

    /// <summary>Whether a listener would accept a second instrument with the name of one that is in use.</summary>
    private bool WouldBeFollowed(Meter meter)
    {
        ConcurrentQueue<Instrument> published = new();
        using (MeterListener listing = new() { InstrumentPublished = (instrument, _) => published.Enqueue(instrument) })
            listing.Start();

        // With a scope of its own, it cannot be mistaken for the shared meter.
        using Meter trial = new(new MeterOptions(_name) { Scope = this });
        return published.Any(instrument => instrument.Meter == meter && instrument.Enabled && trial.CreateCounter<long>(instrument.Name).Enabled);
    }

    private void Replace()
    {
        lock (_gate)
        {
            if (_meter is null || !WouldBeFollowed(_meter))
                return;

            // The host's other instruments may not have ended yet. Disposing first ends the streams that they share with this meter, so the
            // new instruments get streams of their own.
            _meter.Dispose();
            _current = _publish(_meter = new(_name));
            Replaced?.Invoke(this, EventArgs.Empty);
        }
    }
}
