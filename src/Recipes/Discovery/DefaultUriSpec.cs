namespace Coordination.Recipes;

/// <summary>
/// Adds a default URI template to an instance that has none, because Curator and Spring Cloud cannot build a URI without one. The default
/// is removed again when the instance is read. To be recognizable, it stores <c>:</c> and <c>//</c> as separate parts, which a template
/// parsed from the application's text never does.
/// </summary>
internal static class DefaultUriSpec
{
    public static ServiceInstance AddTo(ServiceInstance instance) =>
        instance.UriSpec is null && Of(instance) is { } spec ? instance with { UriSpec = spec } : instance;

    public static ServiceInstance RemoveFrom(ServiceInstance instance) =>
        instance.UriSpec is { Parts: [_, { Value: ":" }, ..] } spec && spec.Equals(Of(instance)) ? instance with { UriSpec = null } : instance;

    private static UriSpec? Of(ServiceInstance instance)
    {
        bool isSecure = instance.SslPort is not null;
        if (instance.FindEndpoint(isSecure ? Uri.UriSchemeHttps : Uri.UriSchemeHttp) is not { } uri)
            return null;

        // For a TLS instance, hard-code https, because a caller that overrides {scheme} would send plain text to the TLS port. Otherwise,
        // keep the variable, so that a caller that asks for https never gets http.
        UriPart scheme = isSecure ? Literal(Uri.UriSchemeHttps) : Variable("scheme");

        // Store an IPv6 address as a literal with brackets, because Curator does not add them when it expands {address}.
        UriPart host = uri.HostNameType == UriHostNameType.IPv6 ? Literal(uri.Host) : Variable("address");
        return new([scheme, Literal(":"), Literal("//"), host, Literal(":"), Variable(isSecure ? "ssl-port" : "port")]);
    }

    private static UriPart Literal(string text) => new(text, Variable: false);

    private static UriPart Variable(string name) => new(name, Variable: true);
}
