using System.Net;

namespace Coordination.Recipes;

internal static class ServiceEndpoint
{
    /// <summary>Builds the instance to register.</summary>
    /// <param name="urls">The URLs that the application listens on, if known.</param>
    /// <param name="now">The time of registration.</param>
    /// <param name="isLocal">Whether callers are expected on this machine, in which case a loopback URL is usable.</param>
    /// <param name="configured">The URLs that have a name in the web server's configuration.</param>
    /// <param name="serverUrls">The web server's URLs. Without <paramref name="urls"/>, the ports in the options select among them.</param>
    /// <param name="ownAddresses">The addresses of this machine, or null to read them when they are needed.</param>
    /// <exception cref="InvalidOperationException">There is no address that a caller could use.</exception>
    public static ServiceInstance Describe(
        string service,
        string id,
        ServiceRegistrationOptions options,
        IEnumerable<string> urls,
        DateTimeOffset now,
        bool isLocal = false,
        IReadOnlyList<KestrelEndpoint>? configured = null,
        IEnumerable<string>? serverUrls = null,
        IEnumerable<OwnAddress>? ownAddresses = null)
    {
        Uri[] given = [.. urls.Where(IsOnNetwork).Select(Parse).Select(url => AtLocalhost(url, options))];
        Uri[] server = [.. (serverUrls ?? []).Select(TryParse).OfType<Uri>().Select(url => AtLocalhost(url, options))];
        Uri[] bound = given.Length > 0 ? SelectByPort(given, options) : Array.FindAll(server, url => HasExplicitPort(url, options));
        configured = [.. (configured ?? []).Select(endpoint => endpoint with { Url = AtLocalhost(endpoint.Url, options) })];

        Uri[] listening = Reachable(service, options, Rank(bound, options, configured), isLocal);
        string? host = listening.Select(HostOf).FirstOrDefault(static name => name is not null);

        // An instance advertises one address, so both ports must listen on it. A configured address applies to all URLs.
        if (options.Address is null && host is not null)
            listening = Array.FindAll(listening, url => (HostOf(url) ?? host) == host);

        // A URL that an explicit port has selected from the web server supplies no other port, even if a proxy changes its scheme.
        Uri? plain = Array.Find(listening, static url => !IsTls(url));
        Uri? secure = Array.Find(listening, IsTls);
        int? port = Offered(options.Port) ?? (given.Length > 0 ? plain?.Port : null);
        int? sslPort = Offered(options.SslPort) ?? (given.Length > 0 ? secure?.Port : null);
        if (port is null && sslPort is null)
            throw new InvalidOperationException(OneLine(
                $"Service '{service}' has no port to advertise because it listens on no TCP address. Set Port or SslPort."));
        if (port is <= 0 or > ushort.MaxValue || sslPort is <= 0 or > ushort.MaxValue)
            throw new InvalidOperationException(OneLine(
                Invariant($"Service '{service}' has an invalid port (port {port ?? (object)"none"}, TLS port {sslPort ?? (object)"none"}). ")
                + "Ports must be between 1 and 65535."));

        Uri[] known = [.. given, .. server];
        string address = options.Address
            ?? host
            ?? OwnAddress.Choose(ownAddresses ?? OwnAddress.ReadCandidates(), own => Accepts(own, port) && Accepts(own, sslPort))?.ToString()
            ?? Dns.GetHostName();
        ServiceInstance instance = Unaddressed(service, id, options, now) with { Address = address, Port = port, SslPort = sslPort };
        return instance with
        {
            // A named endpoint does not get the path of the URI template.
            Endpoints = Named(instance with { UriSpec = null }, options, configured.Where(endpoint => listening.Contains(endpoint.Url))),
            Paths = NamedEndpoints.FromPaths(
                [("http", PathOf(plain, port)), ("https", PathOf(secure, sslPort)), .. NamedPaths(options)]),
            Targets = TargetsOf(service, address, server, ownAddresses),
        };

        int? Offered(int? number) => options.Address is null && HasPort(bound, number) && !HasPort(listening, number) ? null : number;

        // A port without a URL is mapped to one of the others.
        string? PathOf(Uri? url, int? number) => url is not null ? SharedPath(url, listening)
            : number is not null && known.Select(BasePath.Of).Distinct(StringComparer.Ordinal).ToArray() is [var only] ? only : null;

        bool Accepts(IPAddress own, int? number) => number is null || Array.Exists(known, url => url.Port == number && CoversIPv6(url, own));
    }

    /// <summary>Parses a server's listening URL, whose host can be a wildcard. Returns null if it is not a network URL.</summary>
    public static Uri? TryParse(string? url) =>
        url is not null && IsOnNetwork(url) && Uri.TryCreate(ReplaceWildcard(url), UriKind.Absolute, out Uri? uri) ? uri : null;

    /// <summary>Describes an instance that has no socket. It has no port, so that no caller tries to connect to it.</summary>
    public static ServiceInstance Unaddressed(string service, string id, ServiceRegistrationOptions options, DateTimeOffset now) => new()
    {
        Name = service,
        Id = id,
        Address = options.Address ?? "localhost",
        Payload = options.Payload,
        Process = RecipeContext.DefaultIdentity,
        RegisteredAt = DateTimeOffset.FromUnixTimeMilliseconds(now.ToUnixTimeMilliseconds()),
        UriSpec = options.UriSpec is { } spec ? UriSpec.Parse(spec) : null,
    };

    private static Dictionary<string, Uri> Named(
        ServiceInstance instance, ServiceRegistrationOptions options, IEnumerable<KestrelEndpoint> configured)
    {
        Dictionary<string, Uri> endpoints = new(StringComparer.OrdinalIgnoreCase);
        foreach ((string name, Uri url, _) in configured)
        {
            // The instance's Port and SslPort are already addressable as "http" and "https". Skip an endpoint that has the same name and
            // URI as one of them.
            if (AtInstance(url) is { } uri && instance.FindEndpoint(url.Scheme, name) != uri)
                endpoints[name] = uri;
        }

        foreach ((string name, string text) in options.Endpoints)
        {
            Uri url = Parse(text);
            if ((HostOf(url) is null ? AtInstance(url) : url) is { } uri)
                endpoints[name] = uri;
        }

        return endpoints;

        Uri? AtInstance(Uri url) => (instance with { Port = url.Port, SslPort = url.Port }).FindEndpoint(url.Scheme);
    }

    /// <summary>Names the web server's sockets at the registered address. A URL with a path can share its socket with other applications.</summary>
    private static string? TargetsOf(string service, string address, Uri[] server, IEnumerable<OwnAddress>? ownAddresses)
    {
        string[] targets = [.. server
            .Where(url => BasePath.Of(url) == "" && ListensAtAddress(url))
            .Select(url => ServiceTarget.Of(service, new UriBuilder(url) { Host = address }.Uri))];
        return targets.Length > 0 ? string.Join(' ', targets) : null;

        bool ListensAtAddress(Uri url) => HostOf(url) switch
        {
            null => OwnAddress.IsOwn(address, ownAddresses)
                && (url.HostNameType == UriHostNameType.IPv6 || !address.Contains(':', StringComparison.Ordinal)),
            "localhost" when IPAddress.TryParse(address, out IPAddress? parsed) => OwnAddress.IsLocalhost(parsed),
            var host => host == address,
        };
    }

    /// <summary>Returns the paths of the named endpoints with a wildcard host. The others are registered as they are.</summary>
    private static IEnumerable<(string Name, string? Path)> NamedPaths(ServiceRegistrationOptions options) => options.Endpoints
        .Where(static endpoint => HostOf(Parse(endpoint.Value)) is null)
        .Select(static (string, string?) (endpoint) => ($"_{endpoint.Key}", BasePath.Of(Parse(endpoint.Value))));

    /// <summary>Returns the path of a URL, or null if its port also serves another path, as it can with HTTP.sys.</summary>
    private static string? SharedPath(Uri url, Uri[] listening) =>
        Array.TrueForAll(listening, other => other.Port != url.Port || BasePath.Of(other) == BasePath.Of(url)) ? BasePath.Of(url) : null;

    private static bool HasPort(Uri[] urls, int? port) => Array.Exists(urls, url => url.Port == port);

    private static bool HasExplicitPort(Uri url, ServiceRegistrationOptions options) => url.Port == options.Port || url.Port == options.SslPort;

    /// <summary>If a URL has an explicit port, excludes the other URLs of that scheme, and puts it first so that it supplies the address.</summary>
    private static Uri[] SelectByPort(Uri[] urls, ServiceRegistrationOptions options)
    {
        Uri[] selected = Array.FindAll(urls, url => HasExplicitPort(url, options));
        return [.. selected, .. urls.Where(url => !Array.Exists(selected, other => IsTls(other) == IsTls(url)))];
    }

    /// <summary>Sorts the URLs so that the first of each scheme is the best choice for the instance's Port or SslPort.</summary>
    private static Uri[] Rank(Uri[] urls, ServiceRegistrationOptions options, IReadOnlyList<KestrelEndpoint> configured)
    {
        // Callers expect HTTP/1.1 on the instance's Port and SslPort. Sort HTTP/2-only ports and the ports of named endpoints last, so that
        // they are chosen only if there is no other port.
        HashSet<int> special =
        [
            .. configured.Where(static endpoint => endpoint.IsHttp2Only).Select(static endpoint => endpoint.Url.Port),
            .. options.Endpoints.Values.Select(static url => Parse(url).Port),
        ];

        // Kestrel lists its endpoints in alphabetical order, so "Admin" and "Health" would otherwise precede "Http".
        HashSet<Uri> main = [.. configured.Where(static endpoint => endpoint.IsMain).Select(static endpoint => endpoint.Url)];
        return [.. urls.OrderBy(url => special.Contains(url.Port)).ThenByDescending(main.Contains)];
    }

    /// <summary>
    /// Replaces a name under <c>.localhost</c>, unless it is the configured address. Kestrel listens only on loopback for such a name, and
    /// many operating systems do not resolve it.
    /// </summary>
    private static Uri AtLocalhost(Uri url, ServiceRegistrationOptions options) =>
        url.Host.EndsWith(".localhost", StringComparison.OrdinalIgnoreCase) && url.Host != options.Address
            ? new UriBuilder(url) { Host = "localhost" }.Uri
            : url;

    /// <summary>Excludes loopback URLs, unless there are no others and the service is local or has a configured address.</summary>
    private static Uri[] Reachable(string service, ServiceRegistrationOptions options, Uri[] listening, bool isLocal)
    {
        // Callers connect to options.Address, so keep only the URLs that listen on that address or on a wildcard host.
        if (options.Address is { } set && Array.Exists(listening, url => HostOf(url) == set))
            return Array.FindAll(listening, url => (HostOf(url) ?? set) == set);

        Uri[] reachable = Array.FindAll(listening, static url => !url.IsLoopback);
        if (reachable.Length > 0 || listening.Length == 0)
            return reachable;
        return options.Address is not null || isLocal
            ? listening
            : throw new InvalidOperationException(OneLine(
                Invariant($"Service '{service}' listens only on {listening[0].Host}, which other machines cannot reach, for port {listening[0].Port}. ")
                + $"Listen on a network address, use the Development environment, or set {nameof(options.Address)} to register it anyway."));
    }

    /// <summary>Returns false for Unix sockets and named pipes, listed as <c>http://unix:/path</c> and <c>http://pipe:/name</c>.</summary>
    private static bool IsOnNetwork(string url) =>
        !url.Contains("://unix:/", StringComparison.OrdinalIgnoreCase) && !url.Contains("://pipe:/", StringComparison.OrdinalIgnoreCase);

    private static Uri Parse(string url) => new(ReplaceWildcard(url));

    /// <summary>Replaces the wildcard hosts <c>*</c> and <c>+</c>, which <see cref="Uri"/> rejects. Both include IPv6.</summary>
    private static string ReplaceWildcard(string url) => url
        .Replace("://*:", "://[::]:", StringComparison.Ordinal)
        .Replace("://+:", "://[::]:", StringComparison.Ordinal);

    private static bool IsTls(Uri url) => url.Scheme == Uri.UriSchemeHttps;

    /// <returns>Null if the host is a wildcard.</returns>
    private static string? HostOf(Uri url)
    {
        string host = url.Host.Trim('[', ']');
        bool any = host.Length == 0 || (IPAddress.TryParse(host, out IPAddress? address) && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)));
        return any ? null : host;
    }

    private static bool CoversIPv6(Uri url, IPAddress address) =>
        IPAddress.TryParse(url.Host, out IPAddress? host) && (host.Equals(IPAddress.IPv6Any) || host.Equals(address));
}
