using System.Diagnostics.Metrics;

namespace Coordination.Recipes.Tests;

/// <summary>Attaches to the meters of the SDK and the server, and collects once. It has missed every earlier measurement.</summary>
internal sealed class LateListener
{
    private LateListener()
    {
    }

    public List<Instrument> Instruments { get; } = [];

    public List<(Instrument Instrument, string Tags, double Value)> Readings { get; } = [];

    public static LateListener Collect()
    {
        var result = new LateListener();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (!IsOfProduct(instrument))
                return;

            result.Instruments.Add(instrument);
            if (instrument.IsObservable)
                self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<int>((instrument, value, tags, _) => result.Add(instrument, value, tags));
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => result.Add(instrument, value, tags));
        listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => result.Add(instrument, value, tags));
        listener.Start();
        listener.RecordObservableInstruments();
        return result;
    }

    public static bool IsOfProduct(Instrument instrument) => instrument.Meter.Name is "Coordination" or "Coordination.Server";

    /// <summary>Returns what each meter reports for one series. <paramref name="tags"/> has the tag values, separated by spaces.</summary>
    public double[] ValuesOf(string name, string tags = "") =>
        [.. Readings.Where(reading => reading.Instrument.Name == name && reading.Tags == tags).Select(static reading => reading.Value)];

    /// <summary>Returns a total on which all meters must agree, because OpenTelemetry keeps only one of their values.</summary>
    public double TotalOf(string name, string tags = "") => Assert.Single(ValuesOf(name, tags).DefaultIfEmpty().Distinct());

    private void Add(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags) =>
        Readings.Add((instrument, string.Join(' ', tags.ToArray().Select(static tag => tag.Value)), value));
}
