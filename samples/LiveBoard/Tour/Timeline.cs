using System.Diagnostics;
using System.Globalization;

namespace LiveBoard;

/// <param name="At">When the event happened.</param>
/// <param name="Topic">What the event is about: lock, election, ensemble, instance or server.</param>
/// <param name="Text">What happened.</param>
internal sealed record TimelineEntry(DateTimeOffset At, string Topic, string Text);

/// <summary>The latest events, newest first. They are kept here so that a reloaded page shows them too.</summary>
internal sealed class Timeline
{
    private const int Capacity = 100;

    private readonly Lock _gate = new();
    private volatile TimelineEntry[] _entries = [];

    public IReadOnlyList<TimelineEntry> Entries => _entries;

    /// <summary>Formats the time that has passed since a <see cref="Stopwatch"/> timestamp.</summary>
    public static string Since(long timestamp)
    {
        TimeSpan elapsed = Stopwatch.GetElapsedTime(timestamp);
        return elapsed.TotalSeconds < 1
            ? string.Create(CultureInfo.InvariantCulture, $"{elapsed.TotalMilliseconds:0} ms")
            : string.Create(CultureInfo.InvariantCulture, $"{elapsed.TotalSeconds:0.0} s");
    }

    public void Add(string topic, string text)
    {
        lock (_gate)
            _entries = [new TimelineEntry(DateTimeOffset.UtcNow, topic, text), .. _entries.Take(Capacity - 1)];
    }
}
