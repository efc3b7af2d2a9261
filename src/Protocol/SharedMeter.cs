using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;

namespace Coordination.Protocol;

/// <summary>The instruments of all clients, all recipes or all servers that have no <see cref="IMeterFactory"/>.</summary>
/// <remarks>
/// When a host disposes its meter, OpenTelemetry stops listening to every existing instrument with the same names, and follows only new
/// ones. A <c>MetricCollector</c> never follows. So a user that joins keeps its instruments, and later users get a new generation only if a listener
/// will follow. An unused generation is disposed only together with a host's meter, because it would end the metrics of everyone else.
/// </remarks>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "It lives as long as the process.")]
internal sealed class SharedMeter<TInstruments>
    where TInstruments : class
{
    private readonly string _name;
    private readonly Func<Meter, TInstruments> _publish;
    private readonly Func<bool>? _mustStay;
    private readonly Lock _gate = new();
    private readonly MeterListener _disposals = new();
    private readonly ConditionalWeakTable<Meter, Instrument> _watched = [];
    private readonly List<Generation> _generations = [];
    private volatile Generation? _current;

    /// <param name="name">The name of the meter.</param>
    /// <param name="publish">Creates the instruments on a new meter.</param>
    /// <param name="mustStay">Whether a replacement could do harm, for users that read <see cref="Current"/> for each measurement.</param>
    public SharedMeter(string name, Func<Meter, TInstruments> publish, Func<bool>? mustStay = null)
    {
        (_name, _publish, _mustStay) = (name, publish, mustStay);
        _disposals.MeasurementsCompleted = (_, _) => Replace();
    }

    /// <summary>The instruments for a new user. They are published on first use.</summary>
    public TInstruments Current => _current?.Instruments ?? Publish();

    /// <summary>Returns <see cref="Current"/>, which is not disposed before the caller passes it to <see cref="Leave"/>.</summary>
    public TInstruments Join()
    {
        lock (_gate)
        {
            TInstruments instruments = Current;
            _current!.Users++;
            return instruments;
        }
    }

    /// <summary>Reverses one <see cref="Join"/>. The instruments of a host are ignored.</summary>
    public void Leave(TInstruments instruments)
    {
        lock (_gate)
        {
            if (_generations.Find(generation => generation.Instruments == instruments) is { } joined)
                joined.Users--;
        }
    }

    /// <summary>Replaces <see cref="Current"/> when the meter of this instrument is disposed, if a listener will follow.</summary>
    public void ReplaceAfter(Instrument instrument)
    {
        // Enabling an instrument a second time would also raise the event.
        if (_watched.TryAdd(instrument.Meter, instrument))
            _disposals.EnableMeasurementEvents(instrument);
    }

    private TInstruments Publish()
    {
        lock (_gate)
        {
            if (_current is null)
                _generations.Add(_current = new(new(_name)));
            return _current.Instruments ??= _publish(_current.Meter);
        }
    }

    /// <summary>Whether a listener would accept a second instrument with the name of one that is in use.</summary>
    private bool WouldBeFollowed(Meter meter)
    {
        ConcurrentQueue<Instrument> published = new();
        using (MeterListener listing = new() { InstrumentPublished = (instrument, _) => published.Enqueue(instrument) })
            listing.Start();

        // With a scope of its own, it cannot be mistaken for the shared meter.
        using Meter trial = new(new MeterOptions(_name) { Scope = this });
        try
        {
            return published.Any(instrument => instrument.Meter == meter && instrument.Enabled && trial.CreateCounter<long>(instrument.Name).Enabled);
        }
        catch (Exception)
        {
            // The listener expects another kind of instrument under this name, so it would accept that.
            return true;
        }
    }

    private void Replace()
    {
        lock (_gate)
        {
            bool isReplaced = _current is not null && _mustStay?.Invoke() != true && WouldBeFollowed(_current.Meter);
            if (isReplaced)
                _current = null;

            foreach (Generation unused in _generations.FindAll(generation => generation != _current && generation.Users == 0))
            {
                _generations.Remove(unused);
                unused.Meter.Dispose();
            }

            // The gauges of users that did not join must not wait for their next measurement.
            if (isReplaced && _mustStay is not null)
                Publish();
        }
    }

    private sealed class Generation(Meter meter)
    {
        public Meter Meter { get; } = meter;

        public TInstruments? Instruments { get; set; }

        public int Users { get; set; }
    }
}
