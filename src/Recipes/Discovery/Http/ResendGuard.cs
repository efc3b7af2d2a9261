namespace Coordination.Recipes;

/// <summary>
/// Keeps .NET from resending a request until the guard is disposed. It gives a POST or PATCH request without content an empty body, and
/// removes <c>Expect: 100-continue</c>.
/// </summary>
/// <remarks>
/// If a connection closes before the response, .NET resends a request that has no content or has that header, even after it has sent the
/// body. After a crash that second attempt is refused, so a request that the instance has processed would look unsent. The headers are the
/// same with an empty body.
/// </remarks>
internal readonly struct ResendGuard : IDisposable
{
    private readonly HttpRequestMessage _request;
    private readonly bool _addsContent;
    private readonly bool _removesExpectation;

    public ResendGuard(HttpRequestMessage request)
    {
        _request = request;
        _addsContent = request.Content is null && (request.Method == HttpMethod.Post || request.Method == HttpMethod.Patch);
        if (_addsContent)
            request.Content = new ByteArrayContent([]);
        _removesExpectation = request.Headers.ExpectContinue == true;
        if (_removesExpectation)
            request.Headers.ExpectContinue = false;
    }

    public void Dispose()
    {
        if (_addsContent)
            _request.Content = null;
        if (_removesExpectation)
            _request.Headers.ExpectContinue = true;
    }
}
