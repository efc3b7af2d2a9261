using System.Net;
using System.Net.Http.Headers;

namespace Coordination.Recipes;

/// <summary>Names a service and a socket, as in <c>stock@10.0.0.5:8080</c>, so that the socket's next owner can refuse a call.</summary>
/// <remarks>
/// A call has a target only if the instance has registered that its own web server listens there. Any other address may belong to a proxy,
/// or to a process that serves it without knowing the service's name.
/// </remarks>
internal static class ServiceTarget
{
    /// <summary>In a request, it has the target and the request's host. In a refusal, it has the socket.</summary>
    public const string Header = "Coordination-Target";

    public static string Of(string service, Uri url) => Invariant($"{Uri.EscapeDataString(service)}@{url.Host}:{url.Port}");

    public static string? Find(ServiceInstance instance, Uri url) =>
        instance.Targets is { } all && Of(instance.Name, url) is var target && all.Split(' ').Contains(target) ? target : null;

    /// <summary>Sets the header. It replaces one that a proxy has copied, unless another header lists that one as signed.</summary>
    public static bool TryAdd(HttpRequestMessage request, string? target)
    {
        HttpRequestHeaders headers = request.Headers;
        if (target is null || (headers.NonValidated.Contains(Header) && headers.NonValidated.Any(ListsHeader)))
            return false;

        headers.Remove(Header);
        return headers.TryAddWithoutValidation(Header, $"{target} {headers.Host ?? request.RequestUri?.Authority}");

        static bool ListsHeader(KeyValuePair<string, HeaderStringValues> other) => $"{other.Value}".Contains(Header, StringComparison.OrdinalIgnoreCase);
    }

    public static bool IsRefusal(HttpResponseMessage response, string target) =>
        response.StatusCode == HttpStatusCode.MisdirectedRequest
        && response.Headers.NonValidated.TryGetValues(Header, out HeaderStringValues socket)
        && target.EndsWith($"@{socket}", StringComparison.Ordinal);
}
