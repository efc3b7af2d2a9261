using Microsoft.Extensions.Primitives;
using Yarp.ReverseProxy.Configuration;
using Yarp.ReverseProxy.ServiceDiscovery;

namespace Coordination.ServiceDiscovery.Tests;

/// <summary>The wrapper that the manual shows. <c>DocumentationTests</c> keeps the two equal.</summary>
internal sealed class DeferringResolver(IDestinationResolver inner) : IDestinationResolver
{
    public async ValueTask<ResolvedDestinationCollection> ResolveDestinationsAsync(
        IReadOnlyDictionary<string, DestinationConfig> destinations, CancellationToken cancellationToken)
    {
        ResolvedDestinationCollection resolved = await inner.ResolveDestinationsAsync(destinations, cancellationToken);
        IReadOnlyList<IChangeToken> tokens = ((CompositeChangeToken)resolved.ChangeToken!).ChangeTokens;
        return new(resolved.Destinations, new Deferred(new CompositeChangeToken([.. tokens.Select(token => new Deferred(token))])));
    }

    // Runs callbacks on the thread pool, so that no thread waits for one while it holds a token's lock.
    private sealed class Deferred(IChangeToken token) : IChangeToken
    {
        public bool HasChanged => token.HasChanged;

        public bool ActiveChangeCallbacks => token.ActiveChangeCallbacks;

        public IDisposable RegisterChangeCallback(Action<object?> callback, object? state) =>
            token.RegisterChangeCallback(_ => ThreadPool.QueueUserWorkItem(callback, state, preferLocal: false), null);
    }
}
