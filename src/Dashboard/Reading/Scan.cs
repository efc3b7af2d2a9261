using System.Collections.Immutable;
using Coordination.Client;

namespace Coordination.Dashboard;

internal sealed record ScanState<T>(ImmutableSortedSet<T> Items, int Visited, SkippedZnodes Skipped, bool IsComplete, bool IsTruncated)
{
    /// <summary>The znodes that describe partitioners and failing work, if the scan keeps them.</summary>
    public IEnumerable<Znode> Work { get; init; } = [];

    public DateTimeOffset Time { get; } = DateTimeOffset.UtcNow;
}

/// <summary>Work that runs in the background while a view needs it, and publishes its results as they arrive.</summary>
internal abstract class Scan<T>(ICoordinationClient client)
{
    protected static readonly TimeSpan UpdateInterval = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(60);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _firstPass = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ScanState<T>? _state;
    private volatile string? _failure;

    /// <summary>
    /// Whether the published result is complete and still valid. While it is, later passes do not show their progress to viewers.
    /// </summary>
    protected bool IsComplete => _state is { IsComplete: true };

    /// <summary>Whether the scan runs again to stay current.</summary>
    public bool Repeats { get; init; } = true;

    protected ScanSchedule Schedule { get; } = new(() => client.Session, TimeProvider.System);

    /// <summary>Returns the current state, after a brief wait so that a small tree's result is in the first response.</summary>
    /// <returns>Null if there is no result yet.</returns>
    public async Task<ScanState<T>?> GetAsync(CancellationToken cancellationToken)
    {
        await _firstPass.Task.WaitAsync(Grace, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (Repeats)
            ScanAges.Add(Schedule.Age);
        return _failure is { } failure ? throw new RequestRejectedException(status: 503, failure) : _state;
    }

    public Scan<T> Start(BackgroundWork work, CancellationToken idle)
    {
        _ = BackgroundWork.Start(async () =>
        {
            while (!idle.IsCancellationRequested)
            {
                try
                {
                    await RunAsync(idle);
                    return;
                }
                catch (Exception e)
                {
                    _failure = idle.IsCancellationRequested ? null : work.Describe(e);
                    MarkIncomplete();
                    await Task.Delay(RetryDelay, idle).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }
        });
        return this;
    }

    /// <summary>Runs passes, and pauses so that scanning takes about a tenth of the total time.</summary>
    protected async Task RunPassesAsync(Func<CancellationToken, Task> pass, TimeSpan minimumPause, Action? whilePaused, CancellationToken cancellationToken)
    {
        do
        {
            Schedule.BeginPass();
            await pass(cancellationToken);
            Schedule.EndPass();
            while (Repeats && !Schedule.IsDue(minimumPause))
            {
                whilePaused?.Invoke();
                await Task.Delay(UpdateInterval, cancellationToken);
            }
        }
        while (Repeats);
    }

    /// <summary>Runs the scan. It is called again after a failure.</summary>
    protected abstract Task RunAsync(CancellationToken cancellationToken);

    protected void MarkIncomplete() => _state = _state is { } state ? state with { IsComplete = false } : null;

    protected void Publish(ScanState<T> state)
    {
        _state = state;
        _failure = null;
        if (state.IsComplete)
            _firstPass.TrySetResult();
    }
}
