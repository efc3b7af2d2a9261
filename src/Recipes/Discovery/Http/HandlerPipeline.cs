using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http;

namespace Coordination.Recipes;

/// <summary>Adjusts the handlers of an <see cref="HttpClient"/> that has a <see cref="ServiceDiscoveryHandler"/>.</summary>
internal static class HandlerPipeline
{
    // Without a connect timeout, a request to a machine that has lost power waits for minutes.
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    private static readonly Lock PrimaryGate = new();

    public static void Adjust(HttpMessageHandlerBuilder handlers)
    {
        if (PrimaryHandler.SocketsOf(handlers.PrimaryHandler) is { } sockets)
        {
            // Several HttpClients that share the primary handler can be created concurrently.
            lock (PrimaryGate)
            {
                if (!TryLimitConnecting(sockets))
                    handlers.Services.RecipesLog().ConnectTimeoutMissing(handlers.Name);

                // Turn off gRPC load balancing. Otherwise, a channel looks up the service's name in DNS and connects before any handler
                // sees the request.
                sockets.Properties["__GrpcLoadBalancingDisabled"] = true;
            }
        }

        // Microsoft.Extensions.ServiceDiscovery's handler rewrites https+http to https, so move it after this library's handler.
        IList<DelegatingHandler> chain = handlers.AdditionalHandlers;
        ServiceDiscoveryHandler[] own = [.. chain.OfType<ServiceDiscoveryHandler>()];
        DelegatingHandler[] resolvers = own.Length == 0 ? [] : [.. chain.Take(chain.IndexOf(own[^1])).Where(IsResolver)];
        foreach (DelegatingHandler resolver in resolvers)
        {
            chain.Remove(resolver);
            chain.Insert(chain.IndexOf(own[^1]) + 1, resolver);
        }

        if (chain.Any(IsResolver))
        {
            foreach (ServiceDiscoveryHandler handler in own)
                handler.ConfiguredServices = handlers.Services.GetService<IConfiguration>()?.GetSection("Services");
        }
    }

    private static bool TryLimitConnecting(SocketsHttpHandler sockets)
    {
        try
        {
            if (sockets.ConnectTimeout == Timeout.InfiniteTimeSpan)
                sockets.ConnectTimeout = ConnectTimeout;
            return true;
        }
        catch (InvalidOperationException)
        {
            // A shared handler cannot be changed after it has sent a request, and this exception is the only way to detect that.
            return false;
        }
    }

    private static bool IsResolver(DelegatingHandler handler) =>
        handler.GetType().Namespace?.StartsWith("Microsoft.Extensions.ServiceDiscovery", StringComparison.Ordinal) == true;
}
