namespace Coordination.Recipes;

/// <summary>
/// Records where the primary handler redirected a request. It is the innermost handler, because the resolver of
/// <c>Microsoft.Extensions.ServiceDiscovery</c> restores the request's address and would hide the redirect.
/// </summary>
internal sealed class RedirectObserver : DelegatingHandler
{
    private static readonly HttpRequestOptionsKey<Uri?> Target = new("coordination.service.redirect");

    /// <summary>Returns the address that a request was redirected to since the last <see cref="Reset"/>, or null.</summary>
    public static Uri? TargetOf(HttpRequestMessage request) => request.Options.TryGetValue(Target, out Uri? target) ? target : null;

    public static void Reset(HttpRequestMessage request) => request.Options.Remove(Target.Key, out _);

    /// <summary>After a redirect, replaces the response's <c>RequestMessage</c> with a copy that has the final address.</summary>
    public static HttpResponseMessage KeepTarget(HttpResponseMessage response)
    {
        if (response.RequestMessage is not { } request || TargetOf(request) is not { } target)
            return response;

        response.RequestMessage = new(request.Method, target)
        {
            Content = request.Content,
            Version = request.Version,
            VersionPolicy = request.VersionPolicy,
        };
        foreach ((string name, IEnumerable<string> values) in request.Headers)
            response.RequestMessage.Headers.TryAddWithoutValidation(name, values);
        foreach ((string key, object? value) in request.Options)
            response.RequestMessage.Options.TryAdd(key, value);
        return response;
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        Uri? sent = request.RequestUri;
        try
        {
            return await base.SendAsync(request, cancellationToken);
        }
        finally
        {
            if (request.RequestUri != sent)
                request.Options.Set(Target, request.RequestUri);
        }
    }
}
