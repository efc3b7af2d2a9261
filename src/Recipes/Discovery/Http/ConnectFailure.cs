namespace Coordination.Recipes;

/// <summary>Recognizes the errors of a primary handler that prove that it did not send a request.</summary>
internal static class ConnectFailure
{
    /// <param name="exception">The error of the primary handler. The same error from a retry or timeout handler proves nothing.</param>
    /// <param name="inner">The primary handler, or handlers that only pass the request on to it.</param>
    public static bool Is(Exception exception, HttpMessageHandler? inner) => exception switch
    {
        HttpRequestException e => e.HttpRequestError
            is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError,

        // .NET's handlers report their connect timeout this way. From another handler, including one that derives from HttpClientHandler,
        // it could be the timeout of a request that was sent.
        OperationCanceledException { InnerException: TimeoutException } =>
            PrimaryOf(inner) is { } primary && (primary is SocketsHttpHandler || primary.GetType() == typeof(HttpClientHandler)),
        _ => false,
    };

    private static HttpMessageHandler? PrimaryOf(HttpMessageHandler? handler) =>
        handler is DelegatingHandler outer ? PrimaryOf(outer.InnerHandler) : handler;
}
