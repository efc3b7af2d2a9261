using Coordination.Client;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>
/// Sends a request for a service to one of its instances. It picks another instance if <see cref="SendAttempt"/> allows that, or if the
/// circuit breaker rejects the request before it is sent.
/// </summary>
internal sealed class ServiceDiscoveryHandler(ServiceRouter router) : DelegatingHandler
{
    private const int MaxAttempts = 3;

    private volatile bool _hasTriedObserver;
    private bool _hasObserver;

    /// <summary>
    /// The <c>Services</c> configuration section. If a service is listed there and has no registered instance, its requests pass unchanged
    /// to the resolver of <c>Microsoft.Extensions.ServiceDiscovery</c>.
    /// </summary>
    public IConfiguration? ConfiguredServices { get; set; }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        await LeaveContext.Now();
        AddObserver();
        if (request.RequestUri is not { IsAbsoluteUri: true } wanted || LogicalAddress.Read(wanted) is not { } address)
            return await base.SendAsync(request, cancellationToken);

        if (ConfiguredServices?.GetSection(address.Service).Exists() == true && !await router.HasInstanceAsync(address))
            return await base.SendAsync(request, cancellationToken);

        if (IsWebSocket(wanted) && !await router.FindInstanceAsync(address, cancellationToken))
            return await base.SendAsync(request, cancellationToken);

        // An observer applies the guard itself, where the handlers in between do not see its changes.
        using ResendGuard guard = _hasObserver ? default : ResendGuard.WithoutFailover(request);
        request.Options.TryGetValue(ServiceRequest.Key, out string? key);
        bool setsHost = router.UsesServiceNameAsHost && request.Headers.Host is null;
        ReceiverLimit limit = default;
        var body = KeptBody.Of(request);
        List<CandidateLoad>? receivers = null;
        for (int attempt = 1; ; attempt++)
        {
            using ServicePicker.Call call = await router.BeginCallAsync(address, key, receivers, cancellationToken);
            request.RequestUri = address.At(call.Instance, wanted);
            SendRecord record = SendObserver.Begin(request, call.Instance, body);
            if (setsHost)
                request.Headers.Host = address.Service;
            try
            {
                // The last attempt bypasses the circuit breaker, which must never fail a request.
                if (call.IsLastResort || attempt == MaxAttempts)
                    return SendObserver.KeepTarget(await base.SendAsync(request, cancellationToken));
                if (await router.BreakerOf(call).TrySendAsync(() => base.SendAsync(request, cancellationToken), cancellationToken) is { } response)
                    return SendObserver.KeepTarget(response);
            }
            catch (Exception e)
            {
                if (record.ProvesInnerRetry(e))
                    router.ReportInnerRetry(address);
                SendVerdict verdict = record.Evaluate(e);
                if (verdict.IsDown)
                    call.ReportFailure();
                if (!verdict.MayResend || cancellationToken.IsCancellationRequested)
                    throw;

                limit.Count(verdict, wanted, e);
                if (verdict.WasReceived)
                    (receivers ??= []).Add(call.Load);
                if (attempt == MaxAttempts || (receivers is not null && !call.HasCandidateExcept(receivers)))
                    throw;
            }
            finally
            {
                // Restore the original URI, because outer handlers may send the same request again.
                request.RequestUri = wanted;
                request.Options.Remove(SendRecord.Key.Key, out _);
                if (setsHost)
                    request.Headers.Host = null;
            }
        }
    }

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        AddObserver();
        return request.RequestUri is { IsAbsoluteUri: true } uri && LogicalAddress.Read(uri) is not null
            ? throw new NotSupportedException("Service discovery does not support synchronous requests. Use SendAsync.")
            : base.Send(request, cancellationToken);
    }

    private static bool IsWebSocket(Uri uri) => uri.Scheme == Uri.UriSchemeWs || uri.Scheme == Uri.UriSchemeWss;

    // The chain is complete only at the first request, and cannot be changed after it.
    private void AddObserver()
    {
        if (_hasTriedObserver)
            return;

        _hasObserver = SendObserver.AddTo(this);
        _hasTriedObserver = true;
    }
}
