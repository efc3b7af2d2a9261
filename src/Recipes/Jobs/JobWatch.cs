using System.Reactive.Linq;
using System.Reactive.Subjects;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>An instance's cached view of a job. It can be stale, so it is used only to decide whether to try to acquire the lock.</summary>
internal sealed record JobView(Znode? State, Znode? Attempts, bool IsLocked, IReadOnlyList<string> Instances)
{
    public JobRecord? ReadRecord() => State is null ? null : JobRecord.Parse(State, Attempts);
}

/// <summary>Watches the znodes of a job, and wakes its runner when they change or an occurrence is due.</summary>
internal sealed class JobWatch(RecipeContext context, JobStore store, JobClock clock)
{
    // Wake up at least this often, because timers do not notice that the machine slept or that its clock was set.
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan TimerAccuracy = TimeSpan.FromMilliseconds(50);

    private readonly Channel<bool> _signals = SignalChannel.Create();
    private readonly ISubject<JobView?> _views = Subject.Synchronize(new BehaviorSubject<JobView?>(value: null));
    private volatile JobView? _view;
    private volatile StrongBox<long>? _lastLocked;

    /// <summary>The latest view, or null while the client is disconnected or may not read the job.</summary>
    public JobView? View => _view;

    /// <summary>The latest view, and each later one.</summary>
    public IObservable<JobView?> Views => _views;

    /// <summary>Whether the job's lock was seen to be held within the last minute.</summary>
    public bool WasJustLocked => _lastLocked is { } last && clock.Timers.GetElapsedTime(last.Value) <= JobRules.Tolerance;

    public IDisposable Start(BackgroundLoop loop)
    {
        IObservable<JobView?> views = Observable.CombineLatest(
            context.Client.Observe(store.StatePath),
            context.Client.Observe(store.AttemptsPath),
            context.Client.ObserveChildren(store.LockPath),
            context.Client.ObserveChildren(store.InstancesPath),
            Combine);
        return loop.Retry(views, _ => Publish(view: null)).Subscribe(Publish, _ => Publish(view: null));
    }

    /// <summary>Waits for a change, or until the given time. It can return earlier.</summary>
    public async Task WaitAsync(DateTimeOffset? due, CancellationToken cancellationToken)
    {
        using ITimer timer = clock.Timers.CreateTimer(
            _ => _signals.Writer.TryWrite(true), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

        // If the clock jumps forward between reading it and setting the timer, as a test's clock can, the timer would fire late. Set it
        // again in that case.
        DateTimeOffset? now;
        do
        {
            now = clock.Now;
            timer.Change(new TimeSpan(Math.Clamp((due - now ?? LongestWait).Ticks, 0, LongestWait.Ticks)), Timeout.InfiniteTimeSpan);
        }
        while (clock.Now - now > TimerAccuracy);
        await _signals.Reader.ReadAsync(cancellationToken);
    }

    private static JobView? Combine(ZnodeView state, ZnodeView attempts, ChildrenView contenders, ChildrenView instances) =>
        ((Freshness[])[state.Freshness, attempts.Freshness, contenders.Freshness, instances.Freshness]).Contains(Freshness.Suspended)
            ? null
            : new(
                state.Current,
                attempts.Current,
                contenders.Current?.Names.Any(static name => name.Contains("-lock-", StringComparison.Ordinal)) == true,
                instances.Current?.Names ?? []);

    private void Publish(JobView? view)
    {
        if (_view is { IsLocked: true })
            _lastLocked = new(clock.Timers.GetTimestamp());
        _view = view;
        _views.OnNext(view);
        _signals.Writer.TryWrite(true);
    }
}
