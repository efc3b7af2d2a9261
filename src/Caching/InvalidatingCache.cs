using Microsoft.Extensions.Caching.Hybrid;

namespace Coordination.Caching;

/// <summary>
/// Appends the zxid of an entry's last removal to its key, so that a removal makes the entry unreachable at both cache levels.
/// </summary>
/// <remarks>
/// The zxid is read before the factory runs. A value stored under zxid Z is therefore newer than every removal up to Z, so the key needs
/// only the highest zxid among the entry's buckets. The key also identifies the buckets of the entry's tags, so every reader has to check
/// those buckets. A second, small cache entry lists them for readers that pass different tags than the writer did.
/// </remarks>
internal sealed class InvalidatingCache(HybridCache inner, RemovalTracker removals, bool allowStale, HybridCacheEntryFlags? defaultFlags)
    : HybridCache
{
    /// <summary>The most characters that are appended to a key.</summary>
    public const int SuffixLength = 1 + (3 * 16);

    public override async ValueTask<T> GetOrCreateAsync<TState, T>(
        string key,
        TState state,
        Func<TState, CancellationToken, ValueTask<T>> factory,
        HybridCacheEntryOptions? options = null,
        IEnumerable<string>? tags = null,
        CancellationToken cancellationToken = default)
    {
        await removals.FirstLoad.WaitAsync(cancellationToken).ConfigureAwait(false);

        // Bypass the cache for a blank key. The suffix would make it valid, and unrelated callers would share one entry.
        if (string.IsNullOrWhiteSpace(key) || removals.UsableState(allowStale) is not { } removed)
        {
            cancellationToken.ThrowIfCancellationRequested();
            bool isLookupOnly = (options?.Flags ?? defaultFlags)?.HasFlag(HybridCacheEntryFlags.DisableUnderlyingData) == true;
            return isLookupOnly ? default! : await factory(state, cancellationToken).ConfigureAwait(false);
        }

        string tagSet = TagSetOf(tags);
        long zxid = Math.Max(removed.ZxidOf(Buckets.All), removed.ZxidOf(Buckets.OfKey(key)));
        string? stored = await inner.GetOrCreateAsync(
            TagsKey(key, removed, zxid), tagSet, static (own, _) => new ValueTask<string>(own), options, tags: null, cancellationToken)
            .ConfigureAwait(false);
        if (stored is not null && stored != tagSet)
            tagSet = tagSet.Length == 0 ? stored : new([.. stored.Union(tagSet).Order()]);
        foreach (char bucket in tagSet)
            zxid = Math.Max(zxid, removed.ZxidOf(bucket));

        return await inner.GetOrCreateAsync(ValueKey(key, removed, zxid, tagSet), state, factory, options, tags: null, cancellationToken)
            .ConfigureAwait(false);
    }

    public override async ValueTask SetAsync<T>(
        string key,
        T value,
        HybridCacheEntryOptions? options = null,
        IEnumerable<string>? tags = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        string tagSet = TagSetOf(tags);
        await removals.FirstLoad.WaitAsync(cancellationToken).ConfigureAwait(false);

        // Record a removal, so that other instances drop the previous value. The new value's key includes this removal's zxid, so any later
        // removal invalidates it.
        (long zxid, RemovalState removed) = await removals.RemoveAsync(Buckets.OfKey(key), cancellationToken).ConfigureAwait(false);
        if (!removed.IsLoaded)
            return;

        await inner.SetAsync(ValueKey(key, removed, zxid, tagSet), value, options, tags: null, cancellationToken).ConfigureAwait(false);
        await inner.SetAsync(TagsKey(key, removed, zxid), tagSet, options, tags: null, cancellationToken).ConfigureAwait(false);
    }

    public override ValueTask RemoveAsync(string key, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        return new(removals.RemoveAsync(Buckets.OfKey(key), cancellationToken));
    }

    public override ValueTask RemoveAsync(IEnumerable<string> keys, CancellationToken cancellationToken = default) =>
        RemoveAllAsync(keys, Buckets.OfKey, cancellationToken);

    public override ValueTask RemoveByTagAsync(string tag, CancellationToken cancellationToken = default) =>
        RemoveAllAsync([tag], Buckets.OfTag, cancellationToken);

    public override ValueTask RemoveByTagAsync(IEnumerable<string> tags, CancellationToken cancellationToken = default) =>
        RemoveAllAsync(tags, Buckets.OfTag, cancellationToken);

    /// <summary>Returns a string with one character for each tag's bucket number, in ascending order.</summary>
    private static string TagSetOf(IEnumerable<string>? tags) =>
        tags is null ? "" : new([.. BucketsOf(tags, Buckets.OfTag).Order().Select(static bucket => (char)bucket)]);

    private static IEnumerable<int> BucketsOf(IEnumerable<string>? names, Func<string, int> bucketOf) =>
        (names ?? []).Where(static name => !string.IsNullOrWhiteSpace(name)).Select(bucketOf).Distinct();

    private static string TagsKey(string key, RemovalState removed, long zxid) => $"{key}@{removed.Generation:x16}{zxid:x16}tags";

    private static string ValueKey(string key, RemovalState removed, long zxid, string tagSet) =>
        $"{key}@{removed.Generation:x16}{zxid:x16}{Buckets.Hash(tagSet):x16}";

    private ValueTask RemoveAllAsync(IEnumerable<string>? names, Func<string, int> bucketOf, CancellationToken cancellationToken) =>
        new(Task.WhenAll(BucketsOf(names, bucketOf).Select(bucket => removals.RemoveAsync(bucket, cancellationToken))));
}
