namespace Coordination.ServiceDiscovery;

/// <summary>A request's URL before the framework's resolver replaces it. A call to an instance's own URL must not fail over.</summary>
internal sealed class ServiceCall(Uri url)
{
    private static readonly HttpRequestOptionsKey<ServiceCall?> Key = new("coordination.service.call");

    public Uri Url => url;

    /// <summary>Gets the URL without its path, such as <c>http://stock</c>.</summary>
    public string Address { get; } = url.GetLeftPart(UriPartial.Authority);

    public static ServiceCall? Of(HttpRequestMessage request) => request.Options.TryGetValue(Key, out ServiceCall? call) ? call : null;

    /// <summary>The handler directly before the resolver.</summary>
    internal sealed class Recorder : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Options.Set(Key, request.RequestUri is { } called ? new(called) : null);
            return base.SendAsync(request, cancellationToken);
        }
    }

    /// <summary>The handler directly after the resolver, which adds an instance's path even to a call that already begins with it.</summary>
    internal sealed class PathRestorer(InstanceTable table) : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (Of(request) is { } call && request.RequestUri is { } resolved && resolved.AbsolutePath.Length > call.Url.AbsolutePath.Length
                && table.Find(call.Address, resolved)?.IsInPathOf(call.Url) == true)
            {
                request.RequestUri = new(resolved.GetLeftPart(UriPartial.Authority) + call.Url.PathAndQuery);
            }

            return base.SendAsync(request, cancellationToken);
        }
    }
}
