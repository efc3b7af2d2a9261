using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Primitives;

namespace Coordination.ServiceDiscovery;

/// <summary>
/// Watches the list of service names, and the instances of each listed service that has been looked up. A name that is not listed costs
/// neither a request nor a watch.
/// </summary>
internal sealed class ServiceCatalog : IHostedService, IDisposable
{
    private const int ChangesPerRelease = 32;

    private readonly IServiceDirectory _directory;
    private readonly WatchSettings _settings;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, string> _names = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<string, ServiceWatch> _watches = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<ICoordinationClient, IReadOnlyList<string>> _listed = new(ReferenceEqualityComparer.Instance);
    private readonly Lazy<LiveQuery[]> _queries;
    private ChangeSignal _changed = new();
    private int _instanceChanges;
    private bool _isDisposed;

    public ServiceCatalog(ICoordinationClient client, IServiceDirectory directory, WatchSettings settings)
    {
        _directory = directory;
        _settings = settings with { Client = client };

        // With a shared path, the application may have no access to its base path, so a failure there does not affect its health.
        _queries = new(() => client.SharedServices is { } shared
            ? [WatchNames(client, settings.BasePath, settings), WatchNames(shared.Client, shared.Path, _settings)]
            : [WatchNames(client, settings.BasePath, _settings)]);
    }

    /// <summary>
    /// Gets a token that signals when the service names change, and after every <see cref="ChangesPerRelease"/> instance changes.
    /// </summary>
    /// <remarks>
    /// On each reload, YARP's resolver registers a callback for every cluster, which stays registered until that cluster's token signals.
    /// The result for every address includes this token, so callbacks cannot accumulate on a cluster that never changes.
    /// </remarks>
    public IChangeToken Changed => Volatile.Read(ref _changed);

    /// <summary>Returns the instances of a service, including those that accept no calls.</summary>
    /// <param name="name">The name of the service, in any case.</param>
    /// <param name="addChangeToken">Receives the tokens that signal when the result is outdated.</param>
    /// <param name="cancellationToken">A token to cancel the wait for the first lists.</param>
    public async ValueTask<IReadOnlyList<ServiceInstance>> GetInstancesAsync(
        string name, Action<IChangeToken> addChangeToken, CancellationToken cancellationToken)
    {
        foreach (LiveQuery query in _queries.Value)
            await query.Loaded.WaitAsync(cancellationToken);
        ServiceWatch? watch;
        lock (_gate)
        {
            addChangeToken(Changed);
            if (!_watches.TryGetValue(name, out watch) && !_isDisposed && _names.TryGetValue(name, out string? service))
                _watches.Add(service, watch = new(_directory, service, _settings, CountChange));
        }

        if (watch is null)
            return [];

        await watch.Loaded.WaitAsync(cancellationToken);
        (IReadOnlyList<ServiceInstance> instances, IChangeToken changed) = watch.Read();
        addChangeToken(changed);
        return instances;
    }

    // Load the service names at startup, so that the first request does not have to wait for them.
    public Task StartAsync(CancellationToken cancellationToken)
    {
        if (BuildTool.Current is null)
            _ = _queries.Value;
        return Task.CompletedTask;
    }

    // Requests that finish during shutdown still resolve services, so the watches last until disposal.
    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose()
    {
        ServiceWatch[] watches;
        lock (_gate)
        {
            _isDisposed = true;
            watches = [.. _watches.Values];
            _watches.Clear();
        }

        if (_queries.IsValueCreated)
            Array.ForEach(_queries.Value, static query => query.Dispose());
        Array.ForEach(watches, static watch => watch.Dispose());
    }

    private LiveQuery WatchNames(ICoordinationClient client, ZnodePath path, WatchSettings settings) =>
        LiveQuery.Start(path.Value, settings, () => client.ObserveChildren(path), view => Update(client, view));

    private void Update(ICoordinationClient client, ChildrenView view)
    {
        if (view.Freshness == Freshness.Suspended)
            return;

        ServiceWatch[] obsolete;
        lock (_gate)
        {
            _listed[client] = view.Current?.Names ?? [];

            // If service names differ only in case, the lowercase name sorts last and is the one used.
            _names.Clear();
            foreach (string name in _listed.Values.SelectMany(static names => names).Order(StringComparer.Ordinal))
                _names[name] = name;

            obsolete = [.. _watches.Values.Where(IsObsolete)];
            foreach (ServiceWatch watch in obsolete)
                _watches.Remove(watch.Service);
            Signal();
        }

        Array.ForEach(obsolete, static watch => watch.Dispose());
    }

    // A watch calls this method while it holds its own lock, so taking the catalog's lock here could deadlock.
    private void CountChange()
    {
        if (Interlocked.Increment(ref _instanceChanges) % ChangesPerRelease == 0)
            Signal();
    }

    private void Signal() => Interlocked.Exchange(ref _changed, new()).Raise();

    // Keep watching a service that is no longer listed while it still has instances, because they may be cached from before an outage. Once
    // it has none, the next change to the service names removes the watch.
    private bool IsObsolete(ServiceWatch watch) =>
        _names.TryGetValue(watch.Service, out string? listed) ? listed != watch.Service : watch.Read().Instances.Count == 0;
}
