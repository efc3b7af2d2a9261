using System.Net.Sockets;
using Coordination.Recipes;

namespace Coordination.ServiceDiscovery;

/// <summary>Sends a request to another instance if no connection can be made to the one that the framework's resolver picked.</summary>
/// <remarks>
/// It must be the innermost handler. Only there does a connection error prove that the request was not sent, because a retry handler
/// reports just its last attempt. It also keeps the error from delaying the call in that handler or opening its circuit breaker.
/// </remarks>
internal sealed class FailoverHandler(InstanceTable table, WriteWatch? writes, bool canFailOver) : DelegatingHandler
{
    /// <summary>How many instances may receive one request, which could be what crashes them.</summary>
    private const int MaxReceivers = 3;

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (ServiceCall.Of(request) is not { } call || table.InstancesOf(call.Address) is not [_, ..] instances)
            return base.SendAsync(request, cancellationToken);

        return canFailOver && table.Find(call.Address, request.RequestUri!) is { } picked && instances.Any(other => other != picked)
            ? SendToAnyAsync(request, call, picked, cancellationToken)
            : SendToOneAsync(request, cancellationToken);
    }

    private async Task<HttpResponseMessage> SendToOneAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        using var guard = ResendGuard.WithoutFailover(request);

        // A request that is being retried may still have the limit of its earlier attempt.
        request.Options.Set(ConnectLimit.AppliesTo, null);
        return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
    }

    private async Task<HttpResponseMessage> SendToAnyAsync(
        HttpRequestMessage request, ServiceCall call, InstanceEndpoint picked, CancellationToken cancellationToken)
    {
        using ResendGuard guard = new(request);
        Uri resolved = request.RequestUri!;
        HashSet<InstanceEndpoint> tried = [];
        HashSet<InstanceEndpoint> receivers = [];
        Queue<InstanceEndpoint> abandoned = [];
        InstanceEndpoint? instance = picked.IsDown ? PickFrom(Untried()) ?? picked : picked;
        while (true)
        {
            tried.Add(instance);
            Uri target = request.RequestUri = instance == picked ? resolved : picked.Move(resolved, call.Url, instance);
            bool isLimited = Untried().Any(static other => !other.IsDown);
            request.Options.Set(ConnectLimit.AppliesTo, isLimited ? instance : null);
            WriteWatch.Attempt attempt = new();
            writes?.ReportTo(attempt);
            try
            {
                HttpResponseMessage response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
                instance.ReportSuccess();
                return response;
            }
            catch (Exception e) when (ConnectFailure.Is(e, InnerHandler) && !cancellationToken.IsCancellationRequested)
            {
                // A redirect replaces the URL, and means that the instance has already answered.
                if (!ReferenceEquals(request.RequestUri, target))
                    throw;

                instance.ReportFailure(e);
                if (guard.MayHaveArrived)
                    throw;

                if (attempt.WasWritten)
                    receivers.Add(instance);
                if (receivers.Count == MaxReceivers)
                    throw TooManyReceivers(call.Address, e);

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

    private static HttpRequestException TooManyReceivers(string address, Exception last) => new(
        HttpRequestError.ResponseEnded,
        OneLine($"The request was sent to {MaxReceivers} instances of {address}, and each became unreachable before it responded. "
            + "It is not sent to another instance, because it may be crashing them. Check their logs."),
        last);

    // An instance that is down is the last resort, because it may have restarted.
    private static InstanceEndpoint? PickFrom(IEnumerable<InstanceEndpoint> instances) =>
        instances.Shuffle().MinBy(static instance => instance.IsDown);
}
