namespace Coordination.Recipes;

/// <summary>
/// The template that is stored for an instance that has none, because Curator and Spring Cloud build an instance's URI only from its
/// template. The text <c>://</c> is stored as two parts, which no parsed template has, so a reader can tell that the application set none.
/// </summary>
internal static class DefaultUriSpec
{
    /// <summary>Returns the instance as it is stored.</summary>
    public static ServiceInstance AddTo(ServiceInstance instance) =>
        instance.UriSpec is null && Of(instance) is { } spec ? instance with { UriSpec = spec } : instance;

    /// <summary>Returns the instance as the application described it.</summary>
    public static ServiceInstance RemoveFrom(ServiceInstance instance) =>
        instance.UriSpec is { Parts: [_, { Value: ":" }, ..] } spec && spec.Equals(Of(instance)) ? instance with { UriSpec = null } : instance;

    private static UriSpec? Of(ServiceInstance instance)
    {
        bool isSecure = instance.SslPort is not null;
        if (instance.FindEndpoint(isSecure ? Uri.UriSchemeHttps : Uri.UriSchemeHttp) is not { } uri)
            return null;

        // A reader can override {scheme}. That must neither send plain text to the TLS port nor turn a request for TLS into plain text.
        UriPart scheme = isSecure ? Literal(Uri.UriSchemeHttps) : Variable("scheme");

        // Curator puts no brackets around an IPv6 address.
        UriPart host = uri.HostNameType == UriHostNameType.IPv6 ? Literal(uri.Host) : Variable("address");
        return new([scheme, Literal(":"), Literal("//"), host, Literal(":"), Variable(isSecure ? "ssl-port" : "port")]);
    }

    private static UriPart Literal(string text) => new(text, Variable: false);

    private static UriPart Variable(string name) => new(name, Variable: true);
}
