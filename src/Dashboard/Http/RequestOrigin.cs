using System.Net;
using Microsoft.AspNetCore.Http;

namespace Coordination.Dashboard;

internal sealed class RequestOrigin(IEnumerable<string> allowedHosts)
{
    /// <summary>
    /// Prefixes of the header names that reveal a proxy. <c>X-Original-</c> is included because ASP.NET Core's forwarded-headers middleware
    /// replaces the <c>X-Forwarded-*</c> headers that it applies with <c>X-Original-*</c> headers.
    /// </summary>
    private static readonly string[] ProxyHeaders =
        ["Forwarded", "X-Forwarded-", "X-Original-", "X-Real-IP", "X-Client-IP", "True-Client-IP", "CF-Connecting-IP", "X-Envoy-", "Via"];

    private readonly HashSet<string> _allowedHosts = new(allowedHosts, StringComparer.OrdinalIgnoreCase);

    /// <summary>
    /// Whether a request comes directly from this machine, and not through a local reverse proxy. Most proxies are recognized by a
    /// forwarding header. nginx adds none by default, but its older versions are recognized by HTTP/1.0, which no browser uses.
    /// </summary>
    public static bool IsLocal(HttpContext context) =>
        IsLoopback(context.Connection.RemoteIpAddress)
        && IsLoopback(context.Connection.LocalIpAddress)
        && !HttpProtocol.IsHttp10(context.Request.Protocol)
        && !context.Request.Headers.Keys.Any(static name =>
            Array.Exists(ProxyHeaders, header => name.StartsWith(header, StringComparison.OrdinalIgnoreCase)));

    /// <summary>
    /// Checks the Host header on loopback connections, to prevent DNS rebinding. A malicious site's script can add forwarding headers, so
    /// requests that have them are checked too. If the forwarded-headers middleware replaced the host, the original host must also pass.
    /// </summary>
    public bool HasExpectedHost(HttpContext context) =>
        !IsLoopback(context.Connection.LocalIpAddress)
        || (IsExpected(context.Request.Host) && context.Request.Headers["X-Original-Host"].All(host => IsExpected(new(host))));

    /// <summary>
    /// Detects a cross-site request. The CORS preflight is not enough, because the application's CORS policy may allow other sites.
    /// Browsers send <c>Sec-Fetch-Site</c> only to HTTPS and loopback addresses, so the <c>Origin</c> header is the fallback.
    /// </summary>
    public bool IsCrossSite(HttpRequest request)
    {
        if (request.Headers["Sec-Fetch-Site"] is { Count: > 0 } site)
            return site.ToString() is not ("same-origin" or "none");
        if (request.Headers.Origin.Count == 0)
            return false;

        return !Uri.TryCreate(request.Headers.Origin.ToString(), UriKind.Absolute, out Uri? origin)
            || !(string.Equals(origin.Authority, request.Host.Value, StringComparison.OrdinalIgnoreCase) || _allowedHosts.Contains(origin.Host));
    }

    private static bool IsLoopback(IPAddress? address) =>
        address is not null && IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);

    private bool IsExpected(HostString host) =>
        string.Equals(host.Host, "localhost", StringComparison.OrdinalIgnoreCase)
        || host.Host.EndsWith(".localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host.Host, out IPAddress? address) && IsLoopback(address))
        || _allowedHosts.Contains(host.Host);
}
