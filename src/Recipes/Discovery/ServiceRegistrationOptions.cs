namespace Coordination.Recipes;

/// <summary>
/// Provides options for a hosted service registration. An ASP.NET Core application needs none of them. Any other application must set
/// <see cref="Port"/>, <see cref="SslPort"/> or <see cref="Urls"/>.
/// </summary>
/// <remarks>
/// The options use the registration's key as their name, for example
/// <c>services.Configure&lt;ServiceRegistrationOptions&gt;("orders", section)</c>.
/// </remarks>
public sealed class ServiceRegistrationOptions : BindableOptions
{
    /// <summary>Gets or sets the parent path of all services. The default is <c>/services</c>.</summary>
    /// <remarks>Unless you set it, <see cref="Client.CoordinationOptions.SharedServicesPath"/> is used too.</remarks>
    public string BasePath { get; set; } = ServicePaths.Default;

    /// <summary>Gets or sets the instance ID, which must be unique for each process. The default is a new UUID.</summary>
    public string? InstanceId { get; set; }

    /// <summary>
    /// Gets or sets the host name or IP address to advertise, without a scheme or port. It takes precedence over <see cref="Urls"/>.
    /// </summary>
    public string? Address { get; set; }

    /// <summary>Gets or sets the non-TLS port. It takes precedence over <see cref="Urls"/>.</summary>
    /// <remarks>If the application listens on a URL with this port, that URL supplies the address and the path.</remarks>
    public int? Port { get; set; }

    /// <summary>Gets or sets the TLS port. It takes precedence over <see cref="Urls"/>.</summary>
    /// <remarks>If the application listens on a URL with this port, that URL supplies the address and the path.</remarks>
    public int? SslPort { get; set; }

    /// <summary>
    /// Gets or sets a function that returns the URLs the application listens on. It is called after startup, when the ports are known.
    /// </summary>
    /// <remarks>
    /// If this, <see cref="Port"/> and <see cref="SslPort"/> are all <see langword="null"/>, the ASP.NET Core server supplies the URLs.
    /// The first <c>http</c> URL supplies the non-TLS port, and the first <c>https</c> URL supplies the TLS port. Kestrel endpoints
    /// named <c>Http</c> or <c>Https</c> come first, and HTTP/2-only ports and those in <see cref="Endpoints"/> come last. A wildcard host
    /// is replaced with this machine's address. Remote callers cannot use a loopback URL, so it is advertised only if there is no other,
    /// and only if <see cref="Address"/> is set or the environment is Development. A name under <c>.localhost</c> counts as
    /// <c>localhost</c>. If a URL has a path, callers add it to each call that does not already begin with it.
    /// </remarks>
    public Func<IServiceProvider, IEnumerable<string>>? Urls { get; set; }

    /// <summary>
    /// Gets the URLs of additional endpoints by name, for example <c>Endpoints["grpc"] = "http://*:5001"</c>. A wildcard host is replaced
    /// with the instance's address.
    /// </summary>
    /// <remarks>If the ASP.NET Core server supplies the URLs, the endpoints in <c>Kestrel:Endpoints</c> are added under their names.</remarks>
    public IDictionary<string, string> Endpoints { get; } = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);

    /// <summary>
    /// Gets or sets the tag of the health checks that determine readiness. The instance is registered only while none of these checks is
    /// unhealthy. If <see langword="null"/>, it is registered for as long as the application runs.
    /// </summary>
    public string? ReadinessTag { get; set; }

    /// <summary>Gets or sets the interval between readiness checks. The default is 5 seconds.</summary>
    public TimeSpan ReadinessInterval { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Gets or sets the application-defined data to advertise with the instance.</summary>
    public ServicePayload? Payload { get; set; }

    /// <summary>
    /// Gets or sets an optional template for the instance's URI, for example <c>http://{address}:{port}</c> or
    /// <c>https://{address}:{ssl-port}</c>.
    /// </summary>
    public string? UriSpec { get; set; }

    /// <summary>
    /// Gets or sets how long the application keeps serving after it deregisters at shutdown, so that callers can update their lists. The
    /// delay counts toward the host's shutdown timeout. The default is zero, or 3 seconds if the application calls
    /// <c>AddServiceDiscovery()</c> of the package <c>Coordination.ServiceDiscovery</c>.
    /// </summary>
    public TimeSpan DrainDelay { get; set; }
}
