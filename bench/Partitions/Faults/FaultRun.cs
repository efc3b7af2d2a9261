using System.Diagnostics;

namespace Coordination.Bench.Partitions.Faults;

/// <summary>Runs the instances of all rows on one SDK, and keeps what happened.</summary>
internal sealed class FaultRun(string sdk, string[] settings, TimeSpan leadIn, TimeSpan measured)
{
    private const int KilledExitCode = 137;
    private static readonly TimeSpan StartInterval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan SpreadTime = TimeSpan.FromMinutes(2);

    private readonly List<FaultProcess> _lasting = [];
    private readonly Dictionary<Fault, List<long>> _deaths = new() { [Fault.CrashesSoon] = [], [Fault.CrashesOnWork] = [] };
    private long _loopStart;

    public string Sdk => sdk;

    public RunHistory History { get; } = new();

    private long From => After(_loopStart, leadIn);

    private long To => After(From, measured);

    /// <param name="whileLooping">Runs when the lead-in has ended.</param>
    /// <exception cref="InvalidOperationException">A tenant ran twice at the same time, or an instance died that should not have.</exception>
    public async Task RunAsync(Func<Task> whileLooping)
    {
        try
        {
            foreach (Fault fault in (Fault[])[Fault.None, Fault.None, Fault.None, Fault.Throws])
            {
                await Task.Delay(_lasting.Count == 0 ? TimeSpan.Zero : StartInterval);
                _lasting.Add(new(sdk, fault, settings, History));
                await _lasting[^1].WaitUntilReadyAsync();
            }

            _loopStart = Stopwatch.GetTimestamp();
            Task end = Task.Delay(leadIn + measured + TimeSpan.FromSeconds(1));
            await Task.WhenAll(LoopAsync(Fault.CrashesSoon, end), LoopAsync(Fault.CrashesOnWork, end), InspectAsync());
            if (_lasting.Exists(static process => process.Death.IsCompletedSuccessfully))
                throw new InvalidOperationException($"An instance on SDK {sdk} has died unexpectedly.");
        }
        finally
        {
            await Task.WhenAll(_lasting.Select(static process => process.DisposeAsync().AsTask()));
        }

        History.CheckForOverlaps();

        async Task InspectAsync()
        {
            await Task.Delay(leadIn);
            await whileLooping();
        }
    }

    public int CrashesOf(FaultGroup group) => _deaths.GetValueOrDefault(group.Fault)?.Count ?? 0;

    public double ShareThatRan(FaultGroup group)
    {
        // An instance that crashes on work has a long cycle, and a part of one would distort the share.
        long[] deaths = group.Fault == Fault.CrashesOnWork ? [.. _deaths[group.Fault].Where(death => death >= From && death <= To)] : [];
        return deaths is [var first, .., var last] ? History.ShareThatRan(group, first, last) : History.ShareThatRan(group, From, To);
    }

    /// <summary>Returns how many partitions each instance ran two minutes after the last one's start, or at the end of a shorter run.</summary>
    public int[] SpreadOf(IEnumerable<FaultGroup> groups) =>
        [.. _lasting.Select(process => History.CountRunning(groups, process.Id, Math.Min(After(_loopStart, SpreadTime), To)))];

    private static long After(long timestamp, TimeSpan time) => timestamp + (long)(time.TotalSeconds * Stopwatch.Frequency);

    private async Task LoopAsync(Fault fault, Task end)
    {
        while (!end.IsCompleted)
        {
            await using var process = new FaultProcess(sdk, fault, settings, History);
            if (fault == Fault.CrashesSoon)
            {
                await process.WaitUntilReadyAsync();
                await Task.Delay(Lifetime);
                _deaths[fault].Add(Stopwatch.GetTimestamp());
            }
            else if (await Task.WhenAny(process.Death, end) != end)
            {
                _deaths[fault].Add(await process.Death.WaitAsync(CancellationToken.None));
                if (process.ExitCode != KilledExitCode)
                    throw new InvalidOperationException($"An instance exited with {process.ExitCode} before it got work.");
            }
        }
    }
}
