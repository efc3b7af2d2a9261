using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;

namespace Coordination.Recipes;

/// <summary>Names a service and a socket, as in <c>stock@10.0.0.5:8080</c>, so that the socket's next owner can refuse a call.</summary>
/// <remarks>
/// A call has a target only if the instance has registered that its own web server listens there. Any other address may belong to a proxy,
/// or to a process that serves it without knowing the service's name.
/// </remarks>
internal static class ServiceTarget
{
    /// <summary>It has a digest of the socket and the request's host, and one that also covers the service. A refusal repeats it.</summary>
    public const string Header = "Coordination-Target";

    // Callers choose the host, so the number and the size of the kept values are limited.
    private const int MaxKept = 4096;
    private const int MaxKeptHost = 300;

    private static readonly ConcurrentDictionary<(string Target, string? Host), string> Kept = new();

    public static string Of(string service, Uri url) => Invariant($"{Uri.EscapeDataString(service)}@{url.Host}:{url.Port}");

    public static string? Find(ServiceInstance instance, Uri url) =>
        instance.Targets is { } all && Of(instance.Name, url) is var target && all.Split(' ').Contains(target) ? target : null;

    /// <summary>Sets the header. It replaces one that a proxy has copied, unless that one is signed.</summary>
    /// <returns>The value, or null if the header was not set.</returns>
    public static string? AddTo(HttpRequestMessage request, string? target)
    {
        HttpRequestHeaders headers = request.Headers;
        if (target is null || (headers.NonValidated.Contains(Header) && IsSigned(headers.NonValidated)))
            return null;

        string value = ValueOf(target, headers.Host ?? request.RequestUri?.Authority);
        headers.Remove(Header);
        headers.TryAddWithoutValidation(Header, value);
        return value;
    }

    /// <summary>Returns whether another header names this one, as the list of a signature's headers does.</summary>
    public static bool IsSigned<T>(IEnumerable<KeyValuePair<string, T>> headers) =>
        headers.Any(static other => other.Value?.ToString()?.Contains(Header, StringComparison.OrdinalIgnoreCase) == true);

    /// <summary>Returns whether the header's value names one of these sockets and this host, but none of these services.</summary>
    public static bool IsForOther(string value, string[] sockets, string? host, IEnumerable<string> services) =>
        !sockets.Any(socket => services.Any(service => value == ValueOf($"{Uri.EscapeDataString(service)}@{socket}", host)))
        && value.Split('-') is [var place, _] && sockets.Any(socket => place == Digest($"{socket} {host}"));

    public static bool IsRefusal(HttpResponseMessage response, string value) =>
        response.StatusCode == HttpStatusCode.MisdirectedRequest
        && response.Headers.NonValidated.TryGetValues(Header, out HeaderStringValues refused) && refused.ToString() == value;

    private static string ValueOf(string target, string? host)
    {
        if (Kept.TryGetValue((target, host), out string? value))
            return value;

        string call = $"{target} {host}";
        value = $"{Digest(call[(call.IndexOf('@', StringComparison.Ordinal) + 1)..])}-{Digest(call)}";
        if (Kept.Count >= MaxKept)
            Kept.Clear();
        if (host is not { Length: > MaxKeptHost })
            Kept[(target, host)] = value;
        return value;
    }

    // A redirect or a proxy can pass the header on to a third party, which must not read names and addresses from it.
    private static string Digest(string text) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text.ToUpperInvariant())), 0, 16);
}
