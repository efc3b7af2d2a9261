namespace Coordination.Cli;

/// <summary>One line of progress on standard error, redrawn five times a second and erased on disposal.</summary>
internal sealed class ProgressLine : IDisposable
{
    private const int BarWidth = 20;

    private readonly Action<string>? _draw;
    private readonly bool _inBytes;
    private readonly Timer? _timer;
    private readonly Lock _gate = new();
    private long _done;
    private bool _disposed;

    /// <summary>Starts showing progress. If <paramref name="draw"/> is null, progress is counted but not shown.</summary>
    public ProgressLine(Action<string>? draw, string activity, bool inBytes)
    {
        (_draw, Activity, _inBytes) = (draw, activity, inBytes);
        _timer = draw is null ? null : new(_ => Draw(), null, 300, 200);
    }

    public string Activity { get; set; }

    public long? Total { get; set; }

    public long Done { get => Interlocked.Read(ref _done); set => Interlocked.Exchange(ref _done, value); }

    public void Advance(long count = 1) => Interlocked.Add(ref _done, count);

    public void Dispose()
    {
        lock (_gate)
        {
            _disposed = true;
            _timer?.Dispose();
            _draw?.Invoke("");
        }
    }

    private void Draw()
    {
        lock (_gate)
        {
            if (_disposed)
                return;

            long done = Done;
            string amount = Total is > 0 and long total
                ? $"[{new string('#', (int)Math.Clamp(done * BarWidth / total, 0, BarWidth)),-BarWidth}] {Format(done)} of {Format(total)}"
                : done > 0 ? Format(done) : "...";
            _draw?.Invoke($"{SafeText.Line(Activity)} {amount}");
        }
    }

    private string Format(long count) => _inBytes ? Formats.Bytes(count) : Invariant($"{count:N0}");
}
