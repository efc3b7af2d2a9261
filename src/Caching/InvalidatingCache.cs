using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Caching.Hybrid;

namespace Coordination.Caching;

/// <summary>Checks each entry's <see cref="EntryHeader"/> against the known removals before it reads the value.</summary>
/// <remarks>
/// The header is created before the factory runs, and a value is stored under the header's ID. A slow factory therefore writes only to an ID
/// that readers have abandoned: it can neither restore a removed value nor overwrite a newer one. Deleting entries only frees space.
/// </remarks>
internal sealed class InvalidatingCache(HybridCache inner, EntryStore store, RemovalTracker removals, RemovalQueue queue, bool allowStale)
    : HybridCache
{
    /// <summary>An outdated header in memory is replaced from the distributed cache, and an outdated one there by a new header.</summary>
    private static readonly HybridCacheEntryFlags[] HeaderSources =
    [
        HybridCacheEntryFlags.None,
        HybridCacheEntryFlags.DisableLocalCacheRead,
        HybridCacheEntryFlags.DisableLocalCacheRead | HybridCacheEntryFlags.DisableDistributedCacheRead,
    ];

    public override async ValueTask<T> GetOrCreateAsync<TState, T>(
        string key,
        TState state,
        Func<TState, CancellationToken, ValueTask<T>> factory,
        HybridCacheEntryOptions? options = null,
        IEnumerable<string>? tags = null,
        CancellationToken cancellationToken = default)
    {
        // Bypass the cache for a blank key. A suffix would make it valid, and unrelated callers would share one entry.
        if (string.IsNullOrWhiteSpace(key))
            return await store.BypassAsync(sharedKey: null, state, factory, options, cancellationToken).ConfigureAwait(false);

        await removals.FirstLoad.WaitAsync(cancellationToken).ConfigureAwait(false);
        var read = new Read(key, Buckets.Hash(key), HashesOf(tags), options, removals.State);
        bool isUsable = removals.IsUsable(read.Removed, allowStale);
        EntryHeader header = isUsable
            ? await GetHeaderAsync(read, cancellationToken).ConfigureAwait(false)
            : read.Removed.NewHeader(read.Hash, read.Tags);

        // A removal enters the state before it leaves the queue, so checking in the opposite order cannot miss it.
        long unpublished = Math.Max(queue.LatestFor(read.Hash, header.Tags), queue.LatestFor(read.Hash, read.Tags));
        if (!isUsable || unpublished != 0 || read.Rejects(header))
        {
            // Nothing is stored, but callers that know of the same removals share one factory.
            string shared = EntryStore.ValueKey(key, read.Removed.NewHeader(read.Hash, [.. header.Tags, .. read.Tags]).ValueId + (ulong)unpublished);
            return await store.BypassAsync(shared, state, factory, options, cancellationToken).ConfigureAwait(false);
        }

        if (read.Tags.AsSpan().ContainsAnyExcept(header.Tags))
            factory = AddingTags(factory, read, header);
        T value = await inner.GetOrCreateAsync(EntryStore.ValueKey(key, header.ValueId), state, factory, options, tags: null, cancellationToken)
            .ConfigureAwait(false);
        if (read.Rejects(header))
            _ = store.DeleteValueAsync(key, header.ValueId);
        return value;
    }

    public override async ValueTask SetAsync<T>(
        string key,
        T value,
        HybridCacheEntryOptions? options = null,
        IEnumerable<string>? tags = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        ulong hash = Buckets.Hash(key);
        ulong[] tagHashes = HashesOf(tags);
        ulong id = (ulong)Random.Shared.NextInt64(1, long.MaxValue);
        PendingRemoval change;
        try
        {
            // Store the value before its ID is published, so that every reader that learns of the change finds it.
            await removals.FirstLoad.WaitAsync(cancellationToken).ConfigureAwait(false);
            await Task.WhenAll(
                StoreAsync(EntryStore.ValueKey(key, id), value),
                StoreAsync(EntryStore.TagsKey(key, id), EntryHeader.FormatTags(tagHashes))).ConfigureAwait(false);
            change = queue.Add(Buckets.OfKey(hash), hash, id);
            await WaitUntilPublishedAsync(change).WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            // The previous value is outdated all the same.
            queue.Add(Buckets.OfKey(hash), hash);
            _ = store.DeleteValueAsync(key, id);
            throw;
        }

        RemovalState removed = removals.State;
        await store.DeleteRemovedAsync(key, change, removed).WaitAsync(cancellationToken).ConfigureAwait(false);
        if (removed.FindSet(hash) is { } header && header.ValueId == id)
            await StoreAsync(EntryStore.HeaderKey(key, removed), (header with { Tags = tagHashes }).Format()).ConfigureAwait(false);

        Task StoreAsync<TPart>(string innerKey, TPart part) => inner.SetAsync(innerKey, part, options, tags: null, cancellationToken).AsTask();
    }

    public override ValueTask RemoveAsync(string key, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        return RemoveAsync([key], cancellationToken);
    }

    public override ValueTask RemoveAsync(IEnumerable<string> keys, CancellationToken cancellationToken = default) =>
        new(Task.WhenAll(NamesIn(keys).Select(RemoveKeyAsync)).WaitAsync(cancellationToken));

    public override ValueTask RemoveByTagAsync(string tag, CancellationToken cancellationToken = default) =>
        RemoveByTagAsync([tag], cancellationToken);

    public override ValueTask RemoveByTagAsync(IEnumerable<string> tags, CancellationToken cancellationToken = default) =>
        new(Task.WhenAll(NamesIn(tags).Select(RemoveTagAsync)).WaitAsync(cancellationToken));

    private static IEnumerable<string> NamesIn(IEnumerable<string>? names) =>
        (names ?? []).Where(static name => !string.IsNullOrWhiteSpace(name)).Distinct(StringComparer.Ordinal);

    private static ulong[] HashesOf(IEnumerable<string>? tags) => tags is null ? [] : [.. NamesIn(tags).Select(Buckets.Hash).Order()];

    private static async Task WaitUntilPublishedAsync(PendingRemoval change)
    {
        if (await change.Attempted.Task.WaitAsync(CancellationToken.None).ConfigureAwait(false) is { } failure)
            ExceptionDispatchInfo.Throw(failure);
    }

    private async Task RemoveKeyAsync(string key)
    {
        ulong hash = Buckets.Hash(key);
        PendingRemoval change = queue.Add(Buckets.OfKey(hash), hash);
        await WaitUntilPublishedAsync(change).ConfigureAwait(false);
        await removals.FirstLoad.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        await store.DeleteRemovedAsync(key, change, removals.State).ConfigureAwait(false);
    }

    private Task RemoveTagAsync(string tag)
    {
        ulong hash = Buckets.Hash(tag);
        return WaitUntilPublishedAsync(tag == "*" ? queue.Add(Buckets.All, 0) : queue.Add(Buckets.OfTag(hash), hash));
    }

    /// <summary>Makes a factory add its tags to the header of another caller, whose factory failed or whose value was evicted.</summary>
    private Func<TState, CancellationToken, ValueTask<T>> AddingTags<TState, T>(
        Func<TState, CancellationToken, ValueTask<T>> factory, Read read, EntryHeader header) => async (state, token) =>
    {
        string text = (header with { Tags = [.. header.Tags.Union(read.Tags)] }).Format();
        await inner.SetAsync(EntryStore.HeaderKey(read.Key, read.Removed), text, read.Options, tags: null, token).ConfigureAwait(false);
        return await factory(state, token).ConfigureAwait(false);
    };

    /// <summary>Returns a header that is not removed, and deletes the values of the removed ones that it finds.</summary>
    private async ValueTask<EntryHeader> GetHeaderAsync(Read read, CancellationToken cancellationToken)
    {
        string headerKey = EntryStore.HeaderKey(read.Key, read.Removed);
        foreach (HybridCacheEntryFlags source in HeaderSources)
        {
            string? text = await store.ReadAsync(headerKey, CreateAsync, store.AddFlags(read.Options, source), cancellationToken)
                .ConfigureAwait(false);
            if (text is null)
                break;

            EntryHeader header = EntryHeader.Parse(text);
            if (!read.Rejects(header))
                return header;
            _ = store.DeleteValueAsync(read.Key, header.ValueId);
        }

        return await CreateHeaderAsync(read, cancellationToken).ConfigureAwait(false);

        async ValueTask<string?> CreateAsync(CancellationToken token) => (await CreateHeaderAsync(read, token).ConfigureAwait(false)).Format();
    }

    /// <summary>Returns the header of the key's set value if that is available, or else a header for the reader's factory.</summary>
    private async ValueTask<EntryHeader> CreateHeaderAsync(Read read, CancellationToken cancellationToken)
    {
        // Create this header first, so that it is older than any set value that FindSet misses.
        EntryHeader own = read.Removed.NewHeader(read.Hash, read.Tags);
        if (read.Removed.FindSet(read.Hash) is not { } set)
            return own;
        if (await store.FindAsync(EntryStore.TagsKey(read.Key, set.ValueId), read.Options, cancellationToken).ConfigureAwait(false) is not { } tags)
            return own;

        set = set with { Tags = EntryHeader.ParseTags(tags) };
        return read.Rejects(set) ? own : set;
    }

    private readonly record struct Read(string Key, ulong Hash, ulong[] Tags, HybridCacheEntryOptions? Options, RemovalState Removed)
    {
        public bool Rejects(EntryHeader header) => Removed.IsRemoved(Hash, header, Tags);
    }
}
