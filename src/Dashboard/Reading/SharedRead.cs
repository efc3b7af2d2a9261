using System.Buffers;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Coordination.Dashboard;

/// <summary>The data of a view, or the reason why it could not be read.</summary>
internal sealed record ReadResult(byte[]? Json, string? Error)
{
    private readonly long _readAt = Stopwatch.GetTimestamp();

    public TimeSpan Age => Stopwatch.GetElapsedTime(_readAt);

    /// <summary>The age of the oldest scan that the read used, at the time of the read.</summary>
    public TimeSpan ScanAge { get; init; }
}

/// <summary>Shares one read of a view among its viewers. A slow read runs in the background, and a later request gets the result.</summary>
internal sealed class SharedRead(
    BackgroundWork work, Func<CancellationToken, Task<JsonObject?>> read, TimeSpan reuseFor, CancellationToken idle)
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(120);

    private readonly Lock _gate = new();
    private Task _reading = Task.CompletedTask;
    private volatile ReadResult? _latest;

    public async Task<ReadResult?> GetAsync()
    {
        Task reading;
        lock (_gate)
        {
            if (_reading.IsCompleted && (_latest is null || _latest.Age >= reuseFor))
                _reading = BackgroundWork.Start(RefreshAsync);
            reading = _reading;
        }

        await reading.WaitAsync(MaxWait, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        ScanAges.Add(_latest?.ScanAge ?? TimeSpan.Zero);
        return _latest;
    }

    private async Task RefreshAsync()
    {
        try
        {
            var scans = ScanAges.Begin();
            if (await read(idle) is not { } data)
                return;

            var json = new ArrayBufferWriter<byte>();
            await using (var writer = new Utf8JsonWriter(json))
                data.WriteTo(writer);
            _latest = new(json.WrittenSpan.ToArray(), Error: null) { ScanAge = scans.Oldest };
        }
        catch (Exception e)
        {
            if (!idle.IsCancellationRequested)
                _latest = new(Json: null, work.Describe(e));
        }
    }
}
