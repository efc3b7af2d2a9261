using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Lists, watches and selects the registered instances of services.</summary>
public interface IServiceDirectory
{
    /// <summary>Lists the names of the registered services.</summary>
    /// <param name="cancellationToken">A token to cancel the operation.</param>
    /// <returns>
    /// The names, sorted ordinally. A service can remain in the list for some time after its last instance is deregistered.
    /// </returns>
    ValueTask<IReadOnlyList<string>> GetServicesAsync(CancellationToken cancellationToken = default);

    /// <summary>Lists the instances of a service.</summary>
    /// <param name="service">The name of the service.</param>
    /// <param name="cancellationToken">A token to cancel the operation.</param>
    /// <returns>
    /// The instances, including disabled ones, sorted by znode name. Entries that cannot be parsed are skipped and counted in a metric.
    /// </returns>
    ValueTask<IReadOnlyList<ServiceInstance>> GetInstancesAsync(string service, CancellationToken cancellationToken = default);

    /// <summary>
    /// Observes the instances of a service. A subscriber receives the complete list when it subscribes and after every change.
    /// </summary>
    /// <param name="service">The name of the service. It does not have to exist yet.</param>
    /// <returns>A sequence of snapshots that continues across reconnects.</returns>
    IObservable<ServiceSnapshot> Observe(string service);

    /// <summary>
    /// Creates a picker that selects from a continuously updated list of instances. Picking is inexpensive, so create the picker once and
    /// reuse it.
    /// </summary>
    /// <param name="service">The name of the service.</param>
    /// <param name="strategy">The strategy for selecting an instance.</param>
    /// <returns>The picker. Dispose it to stop watching the service.</returns>
    IServicePicker CreatePicker(string service, PickStrategy strategy = PickStrategy.RoundRobin);

    /// <summary>Creates a picker with the specified options that selects from a continuously updated list of instances.</summary>
    /// <param name="service">The name of the service.</param>
    /// <param name="options">The options that control how an instance is selected.</param>
    /// <returns>The picker. Dispose it to stop watching the service.</returns>
    IServicePicker CreatePicker(string service, ServicePickerOptions options);
}

/// <summary>Represents the instances of a service at a point in time.</summary>
/// <param name="Service">The name of the service.</param>
/// <param name="Instances">The instances that could be parsed, sorted by znode name.</param>
/// <param name="BrokenEntries">The number of entries that could not be parsed.</param>
/// <param name="Freshness">Whether the list is up to date with the server.</param>
public sealed record ServiceSnapshot(string Service, IReadOnlyList<ServiceInstance> Instances, int BrokenEntries, Freshness Freshness);

/// <summary>Provides options for a service directory.</summary>
public sealed class ServiceDirectoryOptions
{
    /// <summary>Gets or sets the parent path of all services. The default is <c>/services</c>.</summary>
    /// <remarks>Unless you set it, <see cref="Client.CoordinationOptions.SharedServicesPath"/> is used too.</remarks>
    public string BasePath { get; set; } = ServicePaths.Default;

    internal string? Violation() =>
        ZnodePath.Violation(BasePath) is { } reason ? $"{nameof(BasePath)} '{BasePath}' is not a valid znode path: {reason}." : null;
}
