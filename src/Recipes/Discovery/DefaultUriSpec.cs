namespace Coordination.Recipes;

/// <summary>
/// Stores a default URI template for an instance that has none, because Curator and Spring Cloud cannot build a URI without one. The
/// default splits <c>://</c> into two parts, which the parser never does, so a reader can distinguish it from an application's template.
/// </summary>
internal static class DefaultUriSpec
{
    /// <summary>Returns the instance with the default template, if it has none of its own.</summary>
    public static ServiceInstance AddTo(ServiceInstance instance) =>
        instance.UriSpec is null && Of(instance) is { } spec ? instance with { UriSpec = spec } : instance;

    /// <summary>Returns the instance without the default template.</summary>
    public static ServiceInstance RemoveFrom(ServiceInstance instance) =>
        instance.UriSpec is { Parts: [_, { Value: ":" }, ..] } spec && spec.Equals(Of(instance)) ? instance with { UriSpec = null } : instance;

    private static UriSpec? Of(ServiceInstance instance)
    {
        bool isSecure = instance.SslPort is not null;
        if (instance.FindEndpoint(isSecure ? Uri.UriSchemeHttps : Uri.UriSchemeHttp) is not { } uri)
            return null;

        // For a TLS instance, fix the scheme to https, because a reader can override {scheme} and would then send plain text to the TLS
        // port. Otherwise keep the variable, so that a request for TLS is not downgraded.
        UriPart scheme = isSecure ? Literal(Uri.UriSchemeHttps) : Variable("scheme");

        // Store an IPv6 address as a literal with brackets, because Curator does not add them when it expands {address}.
        UriPart host = uri.HostNameType == UriHostNameType.IPv6 ? Literal(uri.Host) : Variable("address");
        return new([scheme, Literal(":"), Literal("//"), host, Literal(":"), Variable(isSecure ? "ssl-port" : "port")]);
    }

    private static UriPart Literal(string text) => new(text, Variable: false);

    private static UriPart Variable(string name) => new(name, Variable: true);
}
