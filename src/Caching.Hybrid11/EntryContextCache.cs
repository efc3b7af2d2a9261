using Microsoft.Extensions.Caching.Hybrid;

namespace Coordination.Caching.Hybrid11;

/// <summary>Handles factories that take a <see cref="HybridCacheEntryContext"/>. <c>AddCacheInvalidation</c> finds this class by name.</summary>
/// <remarks>The default implementation ends each load with <c>SetAsync</c>, which would invalidate the entry on every other instance.</remarks>
internal sealed class EntryContextCache(HybridCache inner, EntryStore store, RemovalTracker removals, RemovalQueue queue, bool allowStale)
    : InvalidatingCache(inner, store, removals, queue, allowStale)
{
    public override ValueTask<T> GetOrCreateAsync<TState, T>(
        string key,
        TState state,
        Func<TState, HybridCacheEntryContext, CancellationToken, ValueTask<T>> factory,
        HybridCacheEntryOptions? options = null,
        IEnumerable<string>? tags = null,
        CancellationToken cancellationToken = default)
    {
        return ReadEntryAsync(key, new Loader<TState, T>(state, LoadUncachedAsync, ReadValueAsync), options, tags, cancellationToken);

        // The inner cache never sees this context, so the factory cannot enable writes while the cache is bypassed.
        ValueTask<T> LoadUncachedAsync(TState own, CancellationToken token) => factory(own, new HybridCacheEntryContext(options), token);

        ValueTask<T> ReadValueAsync(Read read, EntryHeader header, CancellationToken readToken)
        {
            return Inner.GetOrCreateAsync(EntryStore.ValueKey(read.Key, header.ValueId), state, LoadAsync, options, tags: null, readToken);

            async ValueTask<T> LoadAsync(TState own, HybridCacheEntryContext context, CancellationToken token)
            {
                int revision = context.Revision;
                T value = await factory(own, context, token).ConfigureAwait(false);

                // Readers find a value through its header, so the header must live as long.
                if (context.Revision != revision && !read.Rejects(header))
                    await WriteHeaderAsync(read with { Options = OptionsOf(context) }, header, token).ConfigureAwait(false);
                return value;
            }
        }
    }

    private static HybridCacheEntryOptions OptionsOf(HybridCacheEntryContext context) =>
        new() { Expiration = context.Expiration, LocalCacheExpiration = context.LocalCacheExpiration, Flags = context.Flags };
}
