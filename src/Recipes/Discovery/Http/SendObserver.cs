namespace Coordination.Recipes;

/// <summary>
/// Records whether the primary handler may have sent a request, and where it was redirected. It is the innermost handler, because other
/// handlers hide both: a retry handler reports only its last attempt, a timeout handler replaces the error, and a resolver restores the URL.
/// </summary>
internal sealed class SendObserver(HttpMessageHandler primary) : DelegatingHandler(primary)
{
    private static readonly HttpRequestOptionsKey<Uri?> Target = new("coordination.service.redirect");
    private static readonly Lock Gate = new();

    private readonly ConnectionWatch? _watch = ConnectionWatch.AddTo(primary);

    /// <summary>Adds an observer to the end of a complete chain, which includes the handlers that its primary handler wraps.</summary>
    /// <returns>Whether the chain has an observer.</returns>
    public static bool AddTo(DelegatingHandler chain)
    {
        // Several chains can share their last handlers.
        lock (Gate)
        {
            DelegatingHandler last = chain;
            while (last.InnerHandler is DelegatingHandler { InnerHandler: not null } inner)
                last = inner;
            try
            {
                if (last is not SendObserver && last.InnerHandler is { } sender)
                    last.InnerHandler = new SendObserver(sender);
                return true;
            }
            catch (InvalidOperationException)
            {
                // A shared handler cannot be changed after it has sent a request. Without an observer, requests do not fail over.
                return false;
            }
        }
    }

    /// <summary>Starts a new record for a request, and forgets its earlier redirect.</summary>
    public static SendRecord Begin(HttpRequestMessage request, ServiceInstance instance, KeptBody? body)
    {
        request.Options.Remove(Target.Key, out _);
        return SendRecord.Begin(request, instance, body);
    }

    /// <summary>After a redirect, replaces the response's <c>RequestMessage</c> with a copy that has the final address.</summary>
    public static HttpResponseMessage KeepTarget(HttpResponseMessage response)
    {
        if (response.RequestMessage is not { } request || !request.Options.TryGetValue(Target, out Uri? target))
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

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
        SendRecord.Of(request) is { } record
            ? ObserveAsync(request, record, cancellationToken)
            : base.SendAsync(request, cancellationToken);

    private async Task<HttpResponseMessage> ObserveAsync(HttpRequestMessage request, SendRecord record, CancellationToken cancellationToken)
    {
        using SendAttempt attempt = new(request, record.Target, record.Body, _watch);
        record.ReportStart();
        try
        {
            return attempt.Accept(await base.SendAsync(request, cancellationToken));
        }
        catch (Exception e)
        {
            record.ReportFailure(e, attempt.Evaluate(e, InnerHandler, cancellationToken));
            throw;
        }
        finally
        {
            if (attempt.WasRedirected)
                request.Options.Set(Target, request.RequestUri);
        }
    }
}
