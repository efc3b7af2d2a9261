namespace Coordination.Recipes;

/// <summary>Describes one instance of a service, using the model of Curator's x-discovery.</summary>
public sealed record ServiceInstance
{
    private readonly NamedEndpoints _endpoints = NamedEndpoints.None;

    /// <summary>Gets the name of the service.</summary>
    public required string Name { get; init; }

    /// <summary>Gets the instance ID, which is the name of its znode.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the host name or IP address, or <see langword="null"/> if it is unknown.</summary>
    public string? Address { get; init; }

    /// <summary>Gets the non-TLS port, or <see langword="null"/> if there is none.</summary>
    public int? Port { get; init; }

    /// <summary>Gets the TLS port, or <see langword="null"/> if there is none.</summary>
    public int? SslPort { get; init; }

    /// <summary>
    /// Gets the additional endpoints by case-insensitive name, such as the HTTP/2 port of a gRPC service. A caller addresses the endpoint
    /// <c>grpc</c> of the service <c>stock</c> as <c>http://_grpc.stock</c>.
    /// </summary>
    /// <exception cref="ArgumentException">A URI is not absolute.</exception>
    public IReadOnlyDictionary<string, Uri> Endpoints
    {
        get => _endpoints;
        init => _endpoints = NamedEndpoints.From(value);
    }

    /// <summary>Gets the application-defined data of the instance, or <see langword="null"/> if there is none.</summary>
    public ServicePayload? Payload { get; init; }

    /// <summary>Gets the host name and ID of the process that registered the instance, or <see langword="null"/> if unknown.</summary>
    public string? Process { get; init; }

    /// <summary>Gets the time when the instance was registered, with millisecond precision.</summary>
    public DateTimeOffset RegisteredAt { get; init; } = DateTimeOffset.UnixEpoch;

    /// <summary>Gets the service type, which determines the lifetime of the instance's znode.</summary>
    public ServiceType ServiceType { get; init; }

    /// <summary>
    /// Gets the template for the instance's URI, or <see langword="null"/> to build the URI from the scheme, address and port.
    /// </summary>
    public UriSpec? UriSpec { get; init; }

    /// <summary>
    /// Gets a value that indicates whether the instance accepts calls. A disabled instance stays registered. The default is
    /// <see langword="true"/>.
    /// </summary>
    public bool Enabled { get; init; } = true;

    /// <summary>Gets the paths of the registered URLs: <c>http</c> and <c>https</c> for the main ports, and <c>_name</c> for an endpoint.</summary>
    /// <remarks>They are stored apart from the URLs, because callers that do not know them may already write these paths themselves.</remarks>
    internal NamedEndpoints Paths { get; init; } = NamedEndpoints.None;

    /// <summary>Gets a <see cref="ServiceTarget"/> for each socket of the instance's own web server, separated by spaces.</summary>
    internal string? Targets { get; init; }

    /// <summary>
    /// Builds the URI of the instance from <see cref="UriSpec"/>. Without a template, it uses <c>https</c> if the instance has a TLS port,
    /// and <c>http</c> otherwise.
    /// </summary>
    /// <param name="scheme">
    /// The scheme to use instead of the default. <c>http</c> uses the non-TLS port, and <c>https</c> uses the TLS port.
    /// </param>
    /// <returns>
    /// The URI, or <see langword="null"/> if the instance has a port but not for this scheme, or if the result is not an absolute URI.
    /// </returns>
    public Uri? ToUri(string? scheme = null)
    {
        string? text = UriSpec is { Parts.Count: > 0 } spec ? spec.Build(this, scheme) : PlainAddress(scheme ?? (SslPort is null ? "http" : "https"));
        return Uri.TryCreate(text, UriKind.Absolute, out Uri? uri) ? uri : null;
    }

    /// <summary>Determines whether callers should use the instance.</summary>
    /// <returns><see langword="false"/> if it is not <see cref="Enabled"/>, or if Spring Cloud has taken it out of service.</returns>
    public bool AcceptsCalls() => Enabled && ServiceStatus.IsUp(this);

    /// <summary>Finds the base URI for calls with a scheme, including the path that the instance has registered.</summary>
    /// <remarks>Unlike <see cref="ToUri"/>, it ignores <see cref="UriSpec"/>.</remarks>
    /// <param name="scheme">The scheme. <c>http</c> uses <see cref="Port"/>, and <c>https</c> uses <see cref="SslPort"/>.</param>
    /// <param name="name">
    /// The name of one of the <see cref="Endpoints"/>, or <see langword="null"/> for the main ports. The main ports also have the names
    /// <c>http</c> and <c>https</c>.
    /// </param>
    /// <returns>The URI, or <see langword="null"/> if the instance has no such endpoint with a valid host and port.</returns>
    public Uri? FindEndpoint(string scheme, string? name = null)
    {
        ArgumentNullException.ThrowIfNull(scheme);
        if (name is not null && _endpoints.TryGetValue(name, out Uri? named))
            return Same(named.Scheme, scheme) ? WithPath(named, Paths.GetValueOrDefault($"_{name}")?.OriginalString) : null;
        if (name is not null && !Same(name, scheme))
            return null;

        string host = UriSpec.HostOf(Address);
        int? port = Same(scheme, Uri.UriSchemeHttps) ? SslPort : Same(scheme, Uri.UriSchemeHttp) ? Port : null;
        return port is > 0 and <= ushort.MaxValue && Uri.CheckHostName(host) != UriHostNameType.Unknown
            && Uri.TryCreate(Invariant($"{scheme}://{host}:{port}"), UriKind.Absolute, out Uri? uri)
            ? WithPath(uri, Paths.GetValueOrDefault(scheme)?.OriginalString)
            : null;

        static bool Same(string x, string y) => x.Equals(y, StringComparison.OrdinalIgnoreCase);
    }

    private static Uri WithPath(Uri endpoint, string? path) =>
        path is null || endpoint.AbsolutePath != "/" ? endpoint : new UriBuilder(endpoint) { Path = path }.Uri;

    private string? PlainAddress(string scheme)
    {
        int? any = SslPort ?? Port;
        int? port = scheme switch
        {
            "http" => Port,
            "https" => SslPort,
            _ => any,
        };

        // Without a port, the URI would use the scheme's default port, which may be closed or belong to another service.
        return port is null && any is not null ? null : Invariant($"{scheme}://{UriSpec.HostOf(Address)}:{port}");
    }
}

/// <summary>Specifies the lifetime of an instance's znode. Corresponds to Curator's <c>ServiceType</c>.</summary>
public enum ServiceType
{
    /// <summary>The znode exists as long as the session that registered it.</summary>
    Dynamic,

    /// <summary>The znode exists until it is deleted.</summary>
    Static,

    /// <summary>The znode exists until it is deleted. Curator also treats it as permanent.</summary>
    Permanent,

    /// <summary>
    /// Like <see cref="Dynamic"/>, with a sequence number appended to the znode name. This library can discover such instances but cannot
    /// register them.
    /// </summary>
    DynamicSequential,
}
