using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Uses the layout of Curator's x-discovery: JSON data at <c>&lt;base&gt;/&lt;service&gt;/&lt;instance id&gt;</c>.</summary>
internal sealed class ServiceDirectory(RecipeContext context, ZnodePath basePath) : IServiceDirectory
{
    private static readonly TreeObserveOptions OneLevel = new() { MaxDepth = 1 };

    public async ValueTask<IReadOnlyList<string>> GetServicesAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        try
        {
            return [.. (await context.Client.GetChildrenAsync(basePath, cancellationToken)).Names.Order(StringComparer.Ordinal)];
        }
        catch (ZnodeNotFoundException)
        {
            return [];
        }
    }

    public async ValueTask<IReadOnlyList<ServiceInstance>> GetInstancesAsync(string service, CancellationToken cancellationToken = default)
    {
        ZnodePath path = basePath / service;
        await LeaveContext.Now();
        ZnodeChildren children;
        try
        {
            children = await context.Client.GetChildrenAsync(path, cancellationToken);
        }
        catch (ZnodeNotFoundException)
        {
            return [];
        }

        Znode?[] znodes = await Task.WhenAll(children.Names.Select(name => context.Client.TryGetAsync(path / name, cancellationToken).AsTask()));
        return [.. znodes.OfType<Znode>().Select(Read).OfType<ServiceInstance>()];
    }

    public IObservable<ServiceSnapshot> Observe(string service)
    {
        ZnodePath path = basePath / service;
        return SnapshotBuilder<ServiceSnapshot>.Observe(
            () => context.Client.ObserveTree(path, OneLevel), () => new LiveList(this, service, path));
    }

    public IServicePicker CreatePicker(string service, PickStrategy strategy = PickStrategy.RoundRobin) =>
        CreatePicker(service, new ServicePickerOptions { Strategy = strategy });

    public IServicePicker CreatePicker(string service, ServicePickerOptions options) => CreatePicker(service, Observe(service), options);

    public IServicePicker CreatePicker(string service, IObservable<ServiceSnapshot> snapshots, ServicePickerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        return new ServicePicker(snapshots, options, context.Time, ProbeAsync, loop: ServicePicker.LoopFor(context, service));

        Task ProbeAsync(CancellationToken token) => context.Client.ExistsAsync(basePath, token).AsTask();
    }

    /// <summary>
    /// Parses one entry, or returns null, so that a broken entry never hides the others. The ID comes from the znode's name, because the
    /// JSON of a sequential instance contains only the prefix, which several instances can share.
    /// </summary>
    private ServiceInstance? Read(Znode znode)
    {
        try
        {
            return ServiceInstanceJson.Read(znode.Data) with { Id = znode.Path.Name };
        }
        catch (JsonException e)
        {
            context.Metrics.BrokenEntry();
            context.Logger.BrokenServiceEntry(znode.Path, e.Message);
            return null;
        }
    }

    private sealed class LiveList(ServiceDirectory directory, string service, ZnodePath path) : SnapshotBuilder<ServiceSnapshot>
    {
        private readonly SnapshotListBuilder<ServiceInstance> _instances = new(static instance => instance.Id);
        private readonly HashSet<ZnodePath> _broken = [];

        protected override bool Apply(TreeChange change)
        {
            if (change.Path == path)
                return false;

            ServiceInstance? instance = change.After is { } znode ? directory.Read(znode) : null;
            _instances.Set(instance?.Id ?? change.Path.Name, instance);
            if (instance is null && change.After is not null)
                _broken.Add(change.Path);
            else
                _broken.Remove(change.Path);
            return true;
        }

        protected override ServiceSnapshot Build(Freshness freshness) => new(service, _instances.ToSnapshot(), _broken.Count, freshness);
    }
}
