using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Listens as OpenTelemetry does. Instruments with the same name share a stream, which ends with the first of them. Only an instrument that
/// is published later starts a new stream.
/// </summary>
internal sealed class ExporterModel : IDisposable
{
    private readonly MeterListener _listener = new();
    private readonly ConcurrentDictionary<string, Series> _streams = new(StringComparer.Ordinal);

    public ExporterModel()
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (LateListener.IsOfProduct(instrument))
                listener.EnableMeasurementEvents(instrument, _streams.GetOrAdd(instrument.Name, static _ => new()));
        };
        _listener.MeasurementsCompleted = (instrument, stream) => _streams.TryRemove(new(instrument.Name, (Series)stream!));
        _listener.SetMeasurementEventCallback<int>(static (_, _, _, stream) => ((Series)stream!).HasValues = true);
        _listener.SetMeasurementEventCallback<long>(static (_, _, _, stream) => ((Series)stream!).HasValues = true);
        _listener.SetMeasurementEventCallback<double>(static (_, _, _, stream) => ((Series)stream!).HasValues = true);
        _listener.Start();
    }

    /// <summary>Returns the names of the streams that have values and have not ended.</summary>
    public string[] Export()
    {
        _listener.RecordObservableInstruments();
        return [.. _streams.Where(static stream => stream.Value.HasValues).Select(static stream => stream.Key)];
    }

    public void Dispose() => _listener.Dispose();

    private sealed class Series
    {
        public bool HasValues { get; set; }
    }
}
