using Coordination.Client;
using Coordination.Recipes;
using Microsoft.Extensions.Primitives;

namespace Coordination.ServiceDiscovery;

/// <summary>The instances of one service. During an outage it keeps the last list.</summary>
internal sealed class ServiceWatch : IDisposable
{
    // How long an empty instance list is ignored after an outage. All instances may replace their sessions at once, which briefly empties
    // the list although they are running.
    private static readonly TimeSpan RecoveryTime = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Action? _onChanged;
    private readonly ITimer _recovery;
    private readonly LiveQuery _query;
    private IReadOnlyList<ServiceInstance> _latest = [];
    private IReadOnlyList<ServiceInstance> _published = [];
    private ChangeSignal _changed = new();
    private bool _isRecovering;

    public ServiceWatch(IServiceDirectory directory, string service, WatchSettings settings, Action? onChanged = null)
    {
        Service = service;
        _onChanged = onChanged;
        _recovery = settings.Time.CreateTimer(_ => EndRecovery(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _query = LiveQuery.Start($"{settings.BasePath.TrimEnd('/')}/{service}", settings, () => directory.Observe(service), Update);
    }

    public string Service { get; }

    public Task Loaded => _query.Loaded;

    /// <summary>Returns the instances, and a token that signals when they change.</summary>
    public (IReadOnlyList<ServiceInstance> Instances, IChangeToken Changed) Read()
    {
        lock (_gate)
            return (_published, _changed);
    }

    public void Dispose()
    {
        _query.Dispose();
        _recovery.Dispose();
    }

    private void Update(ServiceSnapshot snapshot)
    {
        lock (_gate)
        {
            _latest = snapshot.Instances;
            if (snapshot.Freshness == Freshness.Resynced)
                _isRecovering = _recovery.Change(RecoveryTime, Timeout.InfiniteTimeSpan);
            Publish();
        }
    }

    private void EndRecovery()
    {
        lock (_gate)
        {
            _isRecovering = false;
            Publish();
        }
    }

    private void Publish()
    {
        if ((_isRecovering && _latest.Count == 0) || _latest.SequenceEqual(_published))
            return;

        _published = _latest;
        _changed.Raise();
        _changed = new();
        _onChanged?.Invoke();
    }
}
