namespace Coordination.ServiceDiscovery;

/// <summary>Provides options for the service endpoint provider. They have the same name as the client's options.</summary>
public sealed class CoordinationDiscoveryOptions
{
    /// <summary>
    /// Gets or sets how long lookups wait for the first list of services, and for the first list of a service's instances. After that they
    /// use the other providers until the list arrives. The default is 5 seconds.
    /// </summary>
    public TimeSpan InitialLookupTimeout { get; set; } = TimeSpan.FromSeconds(5);
}
