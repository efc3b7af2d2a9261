using System.Collections.Concurrent;
using System.Reactive.Disposables;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Decides whether the work of one elected service or partitioner keeps failing on this instance.</summary>
/// <remarks>Failures are counted in a row and not per period, because each run may first wait for a long timeout.</remarks>
/// <param name="recipe"><see cref="RecipeNames.Latch"/> or <see cref="RecipeNames.Partition"/>.</param>
internal sealed class FailureTracker(RecipeContext context, string recipe, ZnodePath path, string instance) : IDisposable
{
    public const int Threshold = 3;

    /// <summary>The name of an elected service's only work. No partition can have it.</summary>
    public const string Term = "";

    /// <summary>The name under which a partitioner reports that it cannot join its group, or stands by after failures.</summary>
    public const string AllPartitions = "(all partitions)";

    /// <summary>The lower limit of how long a run must last to end a streak.</summary>
    public static readonly TimeSpan ShortestRecovery = TimeSpan.FromSeconds(30);

    /// <summary>The upper limit of how long a run must last to end a streak.</summary>
    public static readonly TimeSpan LongestRecovery = TimeSpan.FromMinutes(5);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Streak> _streaks = new(StringComparer.Ordinal);
    private FailureReporter? _reporter;

    /// <summary>Occurs after each failure of work that keeps failing. A handler runs under the lock of this tracker.</summary>
    public event EventHandler? Failed;

    public ZnodePath Path => path;

    /// <summary>Returns a client's running recipes whose work has been failing at some time, with their paths.</summary>
    public static ConcurrentDictionary<FailureTracker, ZnodePath> OfClient(ICoordinationClient client) => PerClient<Trackers>.Of(client);

    public WorkRun Begin(string name, CancellationToken lost, CancellationToken endRequested) => new(context, this, name, lost, endRequested);

    public bool HasStreak(string name) => StreakOf(name) is not null;

    /// <summary>Counts a failure of the work. Returns whether it is the one with which the work begins to be reported.</summary>
    /// <param name="lasted">How long the work ran before it failed.</param>
    public bool RecordFailure(string name, Exception failure, TimeSpan lasted)
    {
        bool begins = false;
        Update(name, streak =>
        {
            begins = streak?.Length == Threshold - 1;
            return Extend(streak, name, failure, lasted);
        });
        return begins;
    }

    /// <summary>Ends the current streak unless the result is disposed in time. Returns null without a streak.</summary>
    public ITimer? StartRecovery(string name) => StreakOf(name) is { } known ? CreateRecoveryTimer(name, known, known.Recovery) : null;

    /// <summary>Records an attempt to get the right to work. The servers' refusals count as failures until one succeeds. An outage does not.</summary>
    public void RecordAttempt(string name, Exception? failure) => Update(name, streak => failure switch
    {
        null when streak is { HasOnlyRefusals: true } => null,
        CoordinationException { Code: ErrorCode.NoAuth or ErrorCode.InvalidAcl or ErrorCode.QuotaExceeded or ErrorCode.BadArguments } =>
            Extend(streak, name, failure, TimeSpan.Zero) with { HasOnlyRefusals = streak?.HasOnlyRefusals ?? true },
        _ => streak,
    });

    /// <summary>Ends the streak of an elected service if one leader lasts. Dispose the result before this instance leads again.</summary>
    /// <param name="leaders">Emits whether there is a leader, each time that the leader changes.</param>
    public IDisposable? WatchSuccessors(IObservable<bool> leaders)
    {
        if (StreakOf(Term) is not { } known)
            return null;

        ITimer timer = CreateRecoveryTimer(Term, known, Timeout.InfiniteTimeSpan);
        IDisposable watch = leaders.Subscribe(Restart, _ => Restart(hasLeader: false));
        return new CompositeDisposable(watch, timer);

        void Restart(bool hasLeader) => timer.Change(hasLeader ? known.Recovery : Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Returns the latest failure and its timestamp if all this work keeps failing. The servers' refusals do not count.</summary>
    public (FailureEntry Entry, long At)? LatestIfAllFail(IEnumerable<string> names)
    {
        Streak? latest = null;
        lock (_gate)
        {
            foreach (string name in names)
            {
                if (_streaks.GetValueOrDefault(name) is not { Reported: not null, HasOnlyRefusals: false } streak)
                    return null;
                if (latest is null || streak.FailedAt > latest.FailedAt)
                    latest = streak;
            }
        }

        return latest is null ? null : (latest.Latest, latest.FailedAt);
    }

    /// <summary>Reports a failure for the partitions that this instance has given up, or withdraws that report.</summary>
    public void ReportAllPartitions(FailureEntry? cause) =>
        Update(AllPartitions, _ => cause is null ? null : new(Threshold, cause with { Name = AllPartitions }, context.Time.GetTimestamp()));

    public void Forget(string name) => Update(name, static _ => null);

    /// <summary>Returns the work that keeps failing, oldest first, or null if there is none.</summary>
    public FailureRecord? Describe()
    {
        FailureEntry[] failing;
        lock (_gate)
            failing = [.. _streaks.Values.Select(static streak => streak.Reported).OfType<FailureEntry>()];
        return failing.Length == 0 ? null : new(path.Value, instance, failing.Length, [.. failing.OrderBy(static entry => entry.Since)]);
    }

    /// <summary>Withdraws the report in the background. Call it after the last run.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            foreach (string name in _streaks.Keys.ToArray())
                Forget(name);
            _reporter?.Complete();
            OfClient(context.Client).TryRemove(this, out _);
        }
    }

    private Streak? StreakOf(string name)
    {
        lock (_gate)
            return _streaks.GetValueOrDefault(name);
    }

    private Streak Extend(Streak? streak, string name, Exception failure, TimeSpan lasted) => new(
        Math.Min(Threshold, (streak?.Length ?? 0) + 1),
        new(name, failure.GetType().ToString(), streak?.Latest.Since ?? context.Time.GetUtcNow()),
        context.Time.GetTimestamp())
    {
        FirstRun = streak?.FirstRun ?? lasted,
        LongestLaterRun = streak is null ? TimeSpan.Zero : new(Math.Max(streak.LongestLaterRun.Ticks, lasted.Ticks)),
    };

    /// <summary>The timer leaves a newer failure alone, such as one that the running work has reported.</summary>
    private ITimer CreateRecoveryTimer(string name, Streak known, TimeSpan dueTime) => context.Time.CreateTimer(
        _ => Update(name, streak => ReferenceEquals(streak, known) ? null : streak), state: null, dueTime, Timeout.InfiniteTimeSpan);

    private void Update(string name, Func<Streak?, Streak?> change)
    {
        lock (_gate)
        {
            _streaks.Remove(name, out Streak? before);
            Streak? after = change(before);
            if (after is not null)
                _streaks.Add(name, after);
            if (after?.Reported is not null && !ReferenceEquals(before, after))
                Failed?.Invoke(this, EventArgs.Empty);
            if (before?.Reported == after?.Reported)
                return;

            context.Metrics.FailingChanged(recipe, (after?.Reported is null ? 0 : 1) - (before?.Reported is null ? 0 : 1));
            OfClient(context.Client).TryAdd(this, path);
            _reporter ??= FailureReporter.Start(context, path, Describe);
            _reporter.Wake();
        }
    }

    private sealed class Trackers : ConcurrentDictionary<FailureTracker, ZnodePath>;

    private sealed record Streak(int Length, FailureEntry Latest, long FailedAt, bool HasOnlyRefusals = false)
    {
        public FailureEntry? Reported => Length >= Threshold ? Latest : null;

        public TimeSpan FirstRun { get; init; }

        public TimeSpan LongestLaterRun { get; init; }

        /// <summary>
        /// How long a run must last to end the streak. The first run may have worked for hours before the fault began, so it does not prolong
        /// a report. It counts until then, because runs that fail slowly would otherwise never reach the threshold.
        /// </summary>
        public TimeSpan Recovery => new(Math.Clamp(
            2 * Math.Max(LongestLaterRun.Ticks, Reported is null ? FirstRun.Ticks : 0), ShortestRecovery.Ticks, LongestRecovery.Ticks));
    }
}
