using System.Net.Sockets;
using Coordination.Recipes;

namespace Coordination.ServiceDiscovery;

/// <summary>Sends a request to another instance than the framework's resolver picked, if <see cref="SendAttempt"/> allows that.</summary>
/// <remarks>
/// It must be the innermost handler. Only there does a connection error prove that the request was not sent, because a retry handler
/// reports just its last attempt. It also keeps the error from delaying the call in that handler or opening its circuit breaker.
/// </remarks>
internal sealed class FailoverHandler(InstanceTable table, ConnectionWatch? watch, bool canFailOver) : DelegatingHandler
{
    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (ServiceCall.Of(request) is not { } call || table.InstancesOf(call.Address) is not [_, ..] instances)
            return base.SendAsync(request, cancellationToken);

        InstanceEndpoint? picked = table.Find(call.Address, request.RequestUri!);
        return canFailOver && picked is not null && instances.Any(other => other != picked)
            ? SendToAnyAsync(request, call, picked, cancellationToken)
            : SendToOneAsync(request, picked?.Target, cancellationToken);
    }

    private async Task<HttpResponseMessage> SendToOneAsync(HttpRequestMessage request, string? target, CancellationToken cancellationToken)
    {
        using SendAttempt attempt = new(request, target, body: null, watch: null, canFailOver: false);

        // A request that is being retried may still have the limit of its earlier attempt.
        request.Options.Set(ConnectLimit.AppliesTo, null);
        return attempt.Accept(await base.SendAsync(request, cancellationToken).ConfigureAwait(false));
    }

    private async Task<HttpResponseMessage> SendToAnyAsync(
        HttpRequestMessage request, ServiceCall call, InstanceEndpoint picked, CancellationToken cancellationToken)
    {
        Uri resolved = request.RequestUri!;
        HashSet<InstanceEndpoint> tried = [];
        Queue<InstanceEndpoint> abandoned = [];
        ReceiverLimit limit = default;
        var body = KeptBody.Of(request);
        InstanceEndpoint? instance = picked.IsDown ? PickFrom(Untried()) ?? picked : picked;
        while (true)
        {
            tried.Add(instance);
            request.RequestUri = instance == picked ? resolved : picked.Move(resolved, call.Url, instance);
            bool isLimited = Untried().Any(static other => !other.IsDown);
            request.Options.Set(ConnectLimit.AppliesTo, isLimited ? instance : null);
            using SendAttempt attempt = new(request, instance.Target, body, watch);
            try
            {
                HttpResponseMessage response = attempt.Accept(await base.SendAsync(request, cancellationToken).ConfigureAwait(false));
                instance.ReportSuccess();
                return response;
            }
            catch (Exception e)
            {
                SendVerdict verdict = attempt.Evaluate(e, InnerHandler, cancellationToken);
                if (verdict.IsDown)
                    instance.ReportFailure(e);
                if (!verdict.MayResend)
                    throw;

                limit.Count(verdict, call.Url, e);
                if (isLimited && e.InnerException is SocketException { SocketErrorCode: SocketError.TimedOut })
                    abandoned.Enqueue(instance);

                // An abandoned instance may only be slow, so it gets a last attempt without the limit.
                instance = PickFrom(Untried());
                if (instance is null && !abandoned.TryDequeue(out instance))
                    throw;
            }
        }

        IEnumerable<InstanceEndpoint> Untried() => table.InstancesOf(call.Address).Where(other => !tried.Contains(other));
    }

    // An instance that is down is the last resort, because it may have restarted.
    private static InstanceEndpoint? PickFrom(IEnumerable<InstanceEndpoint> instances) =>
        instances.Shuffle().MinBy(static instance => instance.IsDown);
}
