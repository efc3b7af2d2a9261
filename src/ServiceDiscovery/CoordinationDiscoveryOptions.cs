namespace Coordination.ServiceDiscovery;

/// <summary>Provides options for the service endpoint provider. For a keyed client, the options are named after its key.</summary>
public sealed class CoordinationDiscoveryOptions
{
    /// <summary>
    /// Gets or sets how long lookups wait for the first list of services, and for the first list of a service's instances. After that they
    /// use the other providers until the list arrives. The default is 5 seconds.
    /// </summary>
    public TimeSpan InitialLookupTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Gets or sets a value that indicates whether <c>https+http</c> resolves to both HTTPS and HTTP instances when a service has both. The
    /// default is <see langword="false"/>, which uses only the first scheme that any instance supports. With <see langword="true"/>, a
    /// warning is logged when both are used.
    /// </summary>
    public bool AllowMixedSchemes { get; set; }

    /// <summary>
    /// Gets or sets a value that indicates whether HTTP and gRPC clients send the service's name as the <c>Host</c> header. TLS certificates
    /// must then name the service instead of the instance's address. The default is <see langword="false"/>.
    /// </summary>
    /// <remarks>YARP's destination resolver ignores this option. Set the destination's <c>Host</c> instead.</remarks>
    public bool UseServiceNameAsHost { get; set; }
}
