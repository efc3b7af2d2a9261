using System.Collections.Concurrent;

namespace Coordination.Dashboard;

/// <summary>Collects the ages of the scans that one read uses. It flows with the read, so that no view can leave a scan out.</summary>
internal sealed class ScanAges
{
    private static readonly AsyncLocal<ScanAges?> Current = new();

    private readonly ConcurrentQueue<TimeSpan> _ages = new();

    public TimeSpan Oldest => _ages.DefaultIfEmpty().Max();

    public static ScanAges Begin() => Current.Value = new();

    public static void Add(TimeSpan age) => Current.Value?._ages.Enqueue(age);
}
