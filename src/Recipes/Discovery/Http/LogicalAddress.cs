namespace Coordination.Recipes;

/// <summary>An address that names a service instead of a host.</summary>
/// <param name="Host">The host of the URI, in lowercase: <c>service</c> or <c>_endpoint.service</c>.</param>
/// <param name="Schemes">The schemes that can be used, the preferred one first.</param>
internal sealed record LogicalAddress(string Host, string[] Schemes)
{
    /// <summary>Gets the host without its endpoint name.</summary>
    public string Service => EndpointEnd(Host) is { } dot ? Host[(dot + 1)..] : Host;

    /// <summary>Parses an absolute URI as a service address.</summary>
    /// <returns>
    /// Null if the scheme is not an HTTP or WebSocket scheme. Also null if the URI has a single scheme and an ordinary host: an IP address,
    /// localhost, or a name with a port or a dot.
    /// </returns>
    public static LogicalAddress? Read(Uri uri)
    {
        string[] written = uri.Scheme.Split('+');
        string[] schemes = [.. written.Select(HttpScheme.Of).OfType<string>()];
        if (schemes.Length < written.Length)
            return null;

        LogicalAddress address = new(uri.Host, schemes);

        // Uri does not classify a host that starts with an underscore as a DNS name.
        bool isService = (uri.HostNameType == UriHostNameType.Dns || EndpointEnd(uri.Host) is not null) && uri.IsDefaultPort
            && !address.Service.Contains('.', StringComparison.Ordinal) && address.Service != "localhost";
        return isService || schemes.Length > 1 ? address : null;
    }

    /// <summary>Returns whether an instance has a valid endpoint for one of the schemes.</summary>
    public bool Fits(ServiceInstance instance) => EndpointOf(instance) is not null;

    /// <summary>Picks the first scheme that any available instance supports, and removes the instances that do not support it.</summary>
    public ServiceSnapshot WithOneScheme(ServiceSnapshot snapshot)
    {
        foreach (string scheme in Schemes)
        {
            LogicalAddress single = this with { Schemes = [scheme] };
            if (!snapshot.Instances.Any(instance => instance.AcceptsCalls() && single.Fits(instance)))
                continue;

            // Keep the list itself where possible, because a picker applies only the difference between two lists of the same watch.
            ServiceInstance[] fitting = [.. snapshot.Instances.Where(single.Fits)];
            return fitting.Length == snapshot.Instances.Count ? snapshot : snapshot with { Instances = fitting };
        }

        return snapshot;
    }

    /// <inheritdoc cref="HttpScheme.FindPlainBesideTls" path="/summary"/>
    public Uri? FindPlainBesideTls(ServiceSnapshot snapshot) => HttpScheme.FindPlainBesideTls(
        Schemes, snapshot.Instances.Where(static instance => instance.AcceptsCalls()).Select(EndpointOf).OfType<Uri>());

    /// <summary>Rewrites the URI <paramref name="wanted"/> to address an instance for which <see cref="Fits"/> is true.</summary>
    public Uri At(ServiceInstance instance, Uri wanted) => BasePath.Combine(EndpointOf(instance)!, wanted.PathAndQuery);

    private static int? EndpointEnd(string host) =>
        host.StartsWith('_') && !host.EndsWith('.') && host.IndexOf('.', StringComparison.Ordinal) is > 1 and int dot ? dot : null;

    private Uri? EndpointOf(ServiceInstance instance)
    {
        // If the whole host equals the service name, the "_endpoint." prefix is part of that name and selects no endpoint.
        string? name = EndpointEnd(Host) is { } dot && !Host.Equals(instance.Name, StringComparison.OrdinalIgnoreCase) ? Host[1..dot] : null;
        foreach (string scheme in Schemes)
        {
            if (instance.FindEndpoint(scheme, name) is { } endpoint)
                return endpoint;
        }

        return null;
    }
}
