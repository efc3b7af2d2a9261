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

        string call = $"{target} {headers.Host ?? request.RequestUri?.Authority}";
        string value = $"{Digest(call[(call.IndexOf('@', StringComparison.Ordinal) + 1)..])}-{Digest(call)}";
        headers.Remove(Header);
        headers.TryAddWithoutValidation(Header, value);
        return value;
    }

    /// <summary>Returns whether another header names this one, as the list of a signature's headers does.</summary>
    public static bool IsSigned<T>(IEnumerable<KeyValuePair<string, T>> headers) =>
        headers.Any(static other => $"{other.Value}".Contains(Header, StringComparison.OrdinalIgnoreCase));

    /// <summary>Returns whether the header's value names this socket and host, but none of these services.</summary>
    public static bool IsForOther(string value, string socket, string? host, IEnumerable<string> services) =>
        value.Split('-') is [var place, var call] && place == Digest($"{socket} {host}")
        && !services.Any(service => call == Digest($"{Uri.EscapeDataString(service)}@{socket} {host}"));

    public static bool IsRefusal(HttpResponseMessage response, string value) =>
        response.StatusCode == HttpStatusCode.MisdirectedRequest
        && response.Headers.NonValidated.TryGetValues(Header, out HeaderStringValues refused) && refused.ToString() == value;

    // A redirect or a proxy can pass the header on to a third party, which must not read names and addresses from it.
    private static string Digest(string text) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text.ToUpperInvariant())), 0, 16);
}
