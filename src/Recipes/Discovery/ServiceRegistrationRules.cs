using System.Net;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Validates the registration options that are known before the application starts listening.</summary>
internal static class ServiceRegistrationRules
{
    /// <summary>The message for an application that has neither a web server nor a configured port.</summary>
    public const string NoPort = "No port is configured, and the application has no ASP.NET Core server to ask. Set Port or SslPort, "
        + "for example Port = 8080. If the port is known only after startup, set Urls instead.";

    // Delays of a day or more are rejected as mistakes. A bare number in the configuration, such as 5, is parsed as that many days.
    private static readonly TimeSpan OneDay = TimeSpan.FromDays(1);

    public static string? Violation(ServiceRegistrationOptions options)
    {
        if (ZnodePath.Violation(options.BasePath) is { } reason)
            return $"{nameof(options.BasePath)} '{options.BasePath}' is not a valid znode path: {reason}.";
        if (options.InstanceId is { } id && (id.Contains('/', StringComparison.Ordinal) || id.Length == 0 || ZnodePath.Violation($"/{id}") is not null))
            return $"{nameof(options.InstanceId)} '{id}' is not a valid znode name.";
        if (options.Address is { } address && string.IsNullOrWhiteSpace(address))
            return $"{nameof(options.Address)} must not be empty. Set it to null to detect the address automatically.";
        if (options.Port is <= 0 or > ushort.MaxValue || options.SslPort is <= 0 or > ushort.MaxValue)
            return $"{nameof(options.Port)} and {nameof(options.SslPort)} must be between 1 and {ushort.MaxValue}, or null.";
        if (options.DrainDelay < TimeSpan.Zero || options.DrainDelay >= OneDay)
            return DurationError(nameof(options.DrainDelay), "zero or positive", options.DrainDelay);
        if (options.ReadinessInterval <= TimeSpan.Zero || options.ReadinessInterval >= OneDay)
            return DurationError(nameof(options.ReadinessInterval), "positive", options.ReadinessInterval);
        return UriSpecError(options.UriSpec) ?? AddressError(options)
            ?? options.Endpoints.Select(EndpointError).FirstOrDefault(static e => e is not null);
    }

    private static string? EndpointError(KeyValuePair<string, string> endpoint)
    {
        const string Option = nameof(ServiceRegistrationOptions.Endpoints);
        if (endpoint.Key is "" or ['_', ..] || !endpoint.Key.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_'))
            return $"{Option}: the name '{endpoint.Key}' is not valid. Use letters, digits and hyphens, for example \"grpc\".";
        return ServiceEndpoint.TryParse(endpoint.Value) is { Scheme: "http" or "https", Port: > 0 }
            ? null
            : $"{Option}: '{endpoint.Value}' for '{endpoint.Key}' is not an http or https URL with a port, such as \"http://*:5001\".";
    }

    private static string DurationError(string option, string sign, TimeSpan value) =>
        $"{option} must be {sign} and less than one day, but is {value:c}. In configuration, a bare number means days: "
        + "write \"00:00:05\" for 5 s.";

    private static string? AddressError(ServiceRegistrationOptions options)
    {
        if (options.Address is not { } address)
            return null;

        string host = UriSpec.HostOf(address);
        bool isWildcard = IPAddress.TryParse(host, out IPAddress? ip) && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any));
        if (!isWildcard && Uri.CheckHostName(host) != UriHostNameType.Unknown)
            return null;

        // With a URI template for a scheme other than HTTP or HTTPS, the address need not be a host name. It may be a socket path, for
        // example.
        ServiceInstance sample = new() { Name = "name", Id = "id", Address = address, Port = 1, SslPort = 1 };
        if (!isWildcard && options.UriSpec is { } template
            && (sample with { UriSpec = UriSpec.Parse(template) }).ToUri() is { Scheme: not ("http" or "https") })
        {
            return null;
        }

        return $"{nameof(options.Address)} '{address}' is not a host that callers can connect to. Set a host name or IP address without "
            + "a scheme, port or path, for example \"orders-1.example.com\", or null to detect it. Set the port with Port or SslPort.";
    }

    private static string? UriSpecError(string? template)
    {
        try
        {
            if (template is not null)
                _ = UriSpec.Parse(template);
            return null;
        }
        catch (FormatException e)
        {
            return $"{nameof(ServiceRegistrationOptions.UriSpec)}: {e.Message}";
        }
    }
}
