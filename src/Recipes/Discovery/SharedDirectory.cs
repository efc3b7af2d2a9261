using System.Reactive.Linq;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>
/// Lists the instances under the shared path together with those in the chroot. The latter count as absent if access to them is denied,
/// because without a chroot, <c>/services</c> can belong to another application.
/// </summary>
internal sealed class SharedDirectory(ServiceDirectory shared, ServiceDirectory local) : IServiceDirectory
{
    public async ValueTask<IReadOnlyList<string>> GetServicesAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        IReadOnlyList<string> outside = await shared.GetServicesAsync(cancellationToken);
        IReadOnlyList<string> inside = await OrNoneAsync(local.GetServicesAsync(cancellationToken));
        return [.. outside.Union(inside, StringComparer.Ordinal).Order(StringComparer.Ordinal)];
    }

    public async ValueTask<IReadOnlyList<ServiceInstance>> GetInstancesAsync(string service, CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        IReadOnlyList<ServiceInstance> outside = await shared.GetInstancesAsync(service, cancellationToken);
        return Union(outside, await OrNoneAsync(local.GetInstancesAsync(service, cancellationToken)));
    }

    public IObservable<ServiceSnapshot> Observe(string service)
    {
        IObservable<ServiceSnapshot> outside = shared.Observe(service);
        IObservable<ServiceSnapshot> inside = local.Observe(service)
            .Catch((AccessDeniedException _) => Observable.Return(new ServiceSnapshot(service, [], 0, Freshness.Live)));
        return Observable.Defer(() => outside.CombineLatest(inside, new Merger().Next));
    }

    public IServicePicker CreatePicker(string service, PickStrategy strategy = PickStrategy.RoundRobin) =>
        CreatePicker(service, new ServicePickerOptions { Strategy = strategy });

    public IServicePicker CreatePicker(string service, ServicePickerOptions options) => shared.CreatePicker(service, Observe(service), options);

    // Return a list itself where possible, because a picker applies only the difference between two lists of the same watch.
    private static IReadOnlyList<ServiceInstance> Union(IReadOnlyList<ServiceInstance> outside, IReadOnlyList<ServiceInstance> inside) =>
        (outside.Count, inside.Count) switch
        {
            (_, 0) => outside,
            (0, _) => inside,
            _ => [.. outside.UnionBy(inside, static i => i.Id, StringComparer.Ordinal).OrderBy(static i => i.Id, StringComparer.Ordinal)],
        };

    private static async ValueTask<IReadOnlyList<T>> OrNoneAsync<T>(ValueTask<IReadOnlyList<T>> read)
    {
        try
        {
            return await read;
        }
        catch (AccessDeniedException)
        {
            return [];
        }
    }

    /// <summary>Merges the snapshots of one subscription. The result is suspended while either list is, and is then resynced once.</summary>
    private sealed class Merger
    {
        private Freshness _freshness = Freshness.Live;

        public ServiceSnapshot Next(ServiceSnapshot outside, ServiceSnapshot inside)
        {
            if (outside.Freshness == Freshness.Suspended || inside.Freshness == Freshness.Suspended)
                _freshness = Freshness.Suspended;
            else
                _freshness = _freshness == Freshness.Suspended ? Freshness.Resynced : Freshness.Live;
            return new(outside.Service, Union(outside.Instances, inside.Instances), outside.BrokenEntries + inside.BrokenEntries, _freshness);
        }
    }
}
