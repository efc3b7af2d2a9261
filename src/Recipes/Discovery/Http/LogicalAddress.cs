namespace Coordination.Recipes;

/// <summary>An address that names a service instead of a host.</summary>
/// <param name="Host">The host of the URI, in lowercase: <c>service</c> or <c>_endpoint.service</c>.</param>
/// <param name="Schemes">The schemes that can be used, the preferred one first.</param>
internal sealed record LogicalAddress(string Host, string[] Schemes)
{
    /// <summary>Gets the host without its endpoint name.</summary>
    public string Service => EndpointEnd(Host) is { } dot ? Host[(dot + 1)..] : Host;

    /// <summary>Reads an address.</summary>
    /// <param name="uri">An absolute address.</param>
    /// <returns>Null if it names a host: one with a port or a dot, an IP address or localhost, unless it has two schemes.</returns>
    public static LogicalAddress? Read(Uri uri)
    {
        string[] schemes = uri.Scheme.Split('+');
        if (!schemes.All(static scheme => scheme is "http" or "https"))
            return null;

        LogicalAddress address = new(uri.Host, schemes);

        // Uri does not classify a host that starts with an underscore as a DNS name.
        bool isService = (uri.HostNameType == UriHostNameType.Dns || EndpointEnd(uri.Host) is not null) && uri.IsDefaultPort
            && !address.Service.Contains('.', StringComparison.Ordinal) && address.Service != "localhost";
        return isService || schemes.Length > 1 ? address : null;
    }

    /// <summary>Whether an instance can be called by one of the schemes.</summary>
    /// <param name="instance">The instance.</param>
    /// <returns>False if it has no address or no port for them that a URI could have.</returns>
    public bool Fits(ServiceInstance instance) => EndpointOf(instance) is not null;

    /// <summary>The address of an instance.</summary>
    /// <param name="instance">One that fits.</param>
    /// <param name="wanted">What was asked for.</param>
    /// <returns>Where to send the request.</returns>
    public Uri At(ServiceInstance instance, Uri wanted) => new(EndpointOf(instance)!.AbsoluteUri.TrimEnd('/') + wanted.PathAndQuery);

    private static int? EndpointEnd(string host) =>
        host.StartsWith('_') && !host.EndsWith('.') && host.IndexOf('.', StringComparison.Ordinal) is > 1 and int dot ? dot : null;

    private Uri? EndpointOf(ServiceInstance instance)
    {
        // A service can itself have a name of the form "_endpoint.service".
        string? name = EndpointEnd(Host) is { } dot && !Host.Equals(instance.Name, StringComparison.OrdinalIgnoreCase) ? Host[1..dot] : null;
        foreach (string scheme in Schemes)
        {
            if (instance.FindEndpoint(scheme, name) is { } endpoint)
                return endpoint;
        }

        return null;
    }
}
