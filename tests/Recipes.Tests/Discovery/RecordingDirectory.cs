using System.Reactive.Linq;

namespace Coordination.Recipes.Tests;

/// <summary>A directory that records the instance lists delivered to its only subscriber.</summary>
internal sealed class RecordingDirectory(IServiceDirectory directory) : IServiceDirectory
{
    private volatile ServiceSnapshot? _given;
    private volatile ServiceSnapshot? _taken;

    /// <summary>
    /// Whether the subscriber may still use an instance. True from just before it receives a list with the instance until it has processed
    /// a list without it.
    /// </summary>
    public bool Lists(int port) => Has(_given, port) || Has(_taken, port);

    /// <summary>Whether the subscriber has processed a list.</summary>
    public bool HasDelivered => _taken is not null;

    public ValueTask<IReadOnlyList<string>> GetServicesAsync(CancellationToken cancellationToken = default) =>
        directory.GetServicesAsync(cancellationToken);

    public ValueTask<IReadOnlyList<ServiceInstance>> GetInstancesAsync(string service, CancellationToken cancellationToken = default) =>
        directory.GetInstancesAsync(service, cancellationToken);

    public IObservable<ServiceSnapshot> Observe(string service) => Observable.Create<ServiceSnapshot>(
        follower => directory.Observe(service).Subscribe(
            list =>
            {
                _given = list;
                follower.OnNext(list);
                _taken = list;
            },
            follower.OnError,
            follower.OnCompleted));

    public IServicePicker CreatePicker(string service, PickStrategy strategy = PickStrategy.RoundRobin) => directory.CreatePicker(service, strategy);

    public IServicePicker CreatePicker(string service, ServicePickerOptions options) => directory.CreatePicker(service, options);

    private static bool Has(ServiceSnapshot? list, int port) => list?.Instances.Any(instance => instance.Port == port) == true;
}
