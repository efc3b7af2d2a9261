using System.Runtime.ExceptionServices;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Picks from the latest instance list. If that list is both empty and stale, the picker reports an outage.</summary>
internal sealed class ServicePicker : IServicePicker
{
    private readonly IDisposable _subscription;
    private readonly BackgroundLoop _loop;
    private readonly PickRule _rule;
    private readonly TimeProvider _time;
    private readonly TimeSpan _downTime;
    private readonly OutageProbe _probe;
    private readonly Lock _gate = new();
    private readonly CandidateSet _candidates;
    private TaskCompletionSource? _changed;
    private Freshness? _freshness;
    private ConnectionUnavailableException? _initialOutage;
    private ExceptionDispatchInfo? _failure;
    private volatile bool _disposed;

    /// <summary>Starts watching a service.</summary>
    /// <param name="probe">A read that throws <see cref="ConnectionUnavailableException"/> during an outage.</param>
    /// <param name="accepts">An additional filter for instances.</param>
    /// <param name="loop">Retries and reports a failed watch. The picker disposes it. By default, failures reach only its callers.</param>
    public ServicePicker(
        IObservable<ServiceSnapshot> snapshots,
        ServicePickerOptions options,
        TimeProvider time,
        Func<CancellationToken, Task> probe,
        Func<ServiceInstance, bool>? accepts = null,
        BackgroundLoop? loop = null)
    {
        _rule = PickRule.Of(ServicePickerOptions.Checked(options));
        _time = time;
        _downTime = options.DownTime;
        _probe = new(probe, time);
        _candidates = new(accepts);
        FirstResult = NextChange();
        _loop = loop ?? new(client: null, time, "Watching a service", static _ => { });
        _subscription = _loop.Retry(snapshots, Fail)
            .Subscribe(Update, Fail, () => Fail(new ObjectDisposedException(nameof(ICoordinationClient))));
        _ = DetectInitialOutageAsync(FirstResult);
    }

    public static BackgroundLoop? LoopFor(RecipeContext? context, string service) => context?.Loop($"Watching the service '{service}'");

    /// <summary>Completes when the list has been loaded for the first time, or has failed to load.</summary>
    public Task FirstResult { get; }

    /// <summary>Whether the list has been loaded and the client is connected.</summary>
    public bool IsCurrent
    {
        get
        {
            lock (_gate)
                return _freshness is Freshness.Live or Freshness.Resynced;
        }
    }

    /// <summary>Whether an instance can be picked without waiting.</summary>
    public bool HasCandidates
    {
        get
        {
            lock (_gate)
                return _candidates.Count > 0;
        }
    }

    public ServiceInstance? Pick(string? key = null) => ChooseNow(key)?.Instance;

    public async ValueTask<ServiceInstance> PickAsync(string? key = null, CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        return (await ChooseAsync(key, avoided: null, cancellationToken)).Instance;
    }

    public IServiceCall? BeginCall(string? key = null) => ChooseNow(key) is { } candidate ? new Call(this, candidate) : null;

    /// <summary>Like <see cref="BeginCall"/>, but waits until an instance is available.</summary>
    /// <param name="avoided">Instances to pick only if there is no other.</param>
    public async ValueTask<Call> BeginCallAsync(string? key, List<CandidateLoad>? avoided, CancellationToken cancellationToken) =>
        new Call(this, await ChooseAsync(key, avoided, cancellationToken));

    public void Dispose()
    {
        _disposed = true;
        _subscription.Dispose();
        _loop.Dispose();
        Fail(new ObjectDisposedException(nameof(IServicePicker)));
    }

    private async ValueTask<Candidate> ChooseAsync(string? key, List<CandidateLoad>? avoided, CancellationToken cancellationToken)
    {
        while (true)
        {
            Task changed;
            bool isCurrent;
            lock (_gate)
            {
                if (Choose(key, avoided) is { } candidate)
                    return candidate;
                _failure?.Throw();
                (changed, isCurrent) = (NextChange(), IsCurrent);
            }

            if (!isCurrent && await _probe.FindOutageAsync(changed, cancellationToken) is { } outage && !changed.IsCompleted)
                ExceptionDispatchInfo.Throw(outage);
            await changed.WaitAsync(cancellationToken);
        }
    }

    private Candidate? ChooseNow(string? key)
    {
        lock (_gate)
        {
            Candidate? candidate = Choose(key);
            if (candidate is null && (_freshness == Freshness.Suspended || _initialOutage is not null))
            {
                throw new ConnectionUnavailableException(
                    "Cannot pick an instance because no coordination server is reachable and no instance is known. Retry after the client "
                    + "has reconnected.",
                    innerException: _initialOutage);
            }

            return candidate;
        }
    }

    private Candidate? Choose(string? key, List<CandidateLoad>? avoided = null)
    {
        ObjectDisposedException.ThrowIf(_disposed, typeof(IServicePicker));
        if (avoided is not null && AvailableExcept(avoided) is [_, ..] others)
            return _rule.Choose(others, key);
        return _candidates.Count == 0 ? null : _rule.Choose(_candidates.Available(_time.GetTimestamp()), key);
    }

    private Candidate[] AvailableExcept(List<CandidateLoad> avoided)
    {
        lock (_gate)
            return _candidates.AvailableExcept(avoided, _time.GetTimestamp());
    }

    // Pick is synchronous and cannot wait for a server. Probe in the background, so that Pick can throw instead of returning null when an
    // outage keeps the first instance list from loading.
    private async Task DetectInitialOutageAsync(Task loaded)
    {
        await LeaveContext.Now();
        if (loaded.IsCompleted || await _probe.FindOutageAsync(loaded, CancellationToken.None) is not { } outage)
            return;

        lock (_gate)
            _initialOutage = loaded.IsCompleted ? null : outage;
    }

    private Task NextChange() => (_changed ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    private void Update(ServiceSnapshot snapshot)
    {
        lock (_gate)
        {
            _candidates.Update(snapshot.Instances);
            _freshness = snapshot.Freshness;
            Changed(failure: null);
        }
    }

    private void Fail(Exception exception)
    {
        lock (_gate)
            Changed(ExceptionDispatchInfo.Capture(exception));
    }

    private void Changed(ExceptionDispatchInfo? failure)
    {
        (_failure, _initialOutage) = (failure, null);
        _changed?.SetResult();
        _changed = null;
    }

    internal sealed class Call : IServiceCall
    {
        private readonly ServicePicker _picker;
        private int _ended;

        public Call(ServicePicker picker, Candidate candidate)
        {
            _picker = picker;
            Load = candidate.Load;
            Instance = candidate.Instance;
            IsLastResort = Load.IsDown(picker._time.GetTimestamp());
            Load.Count(1);
        }

        public CandidateLoad Load { get; }

        /// <summary>Whether the instance is marked as down, and was picked only because all instances are.</summary>
        public bool IsLastResort { get; }

        public ServiceInstance Instance { get; }

        public bool HasCandidateExcept(List<CandidateLoad> avoided) => _picker.AvailableExcept(avoided).Length > 0;

        public void ReportFailure() => Load.ExcludeFor(_picker._downTime, _picker._time);

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _ended, 1) == 0)
                Load.Count(-1);
        }
    }
}
