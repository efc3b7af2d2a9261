namespace Coordination.Recipes;

/// <summary>Gives a POST or PATCH request without content an empty body until the guard is disposed.</summary>
/// <remarks>
/// If a connection closes before the response, .NET resends a request that has no content. After a crash that second attempt is refused,
/// so a request that the instance has processed would look unsent. The headers are the same with an empty body.
/// </remarks>
internal readonly struct ResendGuard : IDisposable
{
    private readonly HttpRequestMessage? _request;

    public ResendGuard(HttpRequestMessage request)
    {
        if (request.Content is null && (request.Method == HttpMethod.Post || request.Method == HttpMethod.Patch))
        {
            request.Content = new ByteArrayContent([]);
            _request = request;
        }
    }

    public void Dispose() => _request?.Content = null;
}
