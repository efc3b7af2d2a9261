using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Caching.Hybrid;

namespace Coordination.Caching;

/// <summary>Checks each entry's <see cref="EntryHeader"/> against the known removals before it reads the value.</summary>
/// <remarks>
/// The header is created before the factory runs, and a value is stored under the header's ID. A slow factory therefore writes only to an ID
/// that readers have abandoned: it can neither restore a removed value nor overwrite a newer one. Deleting entries only frees space.
/// </remarks>
[SuppressMessage("Design", "MA0053:Make class sealed", Justification = "Coordination.Caching.Hybrid11 derives from it.")]
internal class InvalidatingCache(HybridCache inner, EntryStore store, RemovalTracker removals, RemovalQueue queue, bool allowStale)
    : HybridCache
{
    private const HybridCacheEntryFlags NoWrites = HybridCacheEntryFlags.DisableLocalCacheWrite | HybridCacheEntryFlags.DisableDistributedCacheWrite;

    /// <summary>An outdated header in memory is replaced from the distributed cache, and an outdated one there by a new header.</summary>
    private static readonly HybridCacheEntryFlags[] HeaderSources =
    [
        HybridCacheEntryFlags.None,
        HybridCacheEntryFlags.DisableLocalCacheRead,
        HybridCacheEntryFlags.DisableLocalCacheRead | HybridCacheEntryFlags.DisableDistributedCacheRead,
    ];

    protected HybridCache Inner => inner;

    /// <summary>Returns the subclass for the members that HybridCache 11 adds, if the application has its package.</summary>
    [return: DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)]
    public static Type? FindVersion11() => Type.GetType("Coordination.Caching.Hybrid11.EntryContextCache, Coordination.Caching.Hybrid11");

    public static InvalidatingCache Create(HybridCache inner, EntryStore store, RemovalTracker removals, RemovalQueue queue, bool allowStale) =>
        FindVersion11() is { } subclass
            ? (InvalidatingCache)Activator.CreateInstance(subclass, inner, store, removals, queue, allowStale)!
            : new(inner, store, removals, queue, allowStale);

    public override ValueTask<T> GetOrCreateAsync<TState, T>(
        string key,
        TState state,
        Func<TState, CancellationToken, ValueTask<T>> factory,
        HybridCacheEntryOptions? options = null,
        IEnumerable<string>? tags = null,
        CancellationToken cancellationToken = default) =>
        ReadEntryAsync(key, new Loader<TState, T>(state, factory), options, tags, cancellationToken);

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
                inner.SetAsync(EntryStore.ValueKey(key, id), value, options, tags: null, cancellationToken).AsTask(),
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

        Task StoreAsync(string innerKey, string text) => store.WriteAsync(innerKey, text, options, cancellationToken).AsTask();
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

    protected async ValueTask<T> ReadEntryAsync<TState, T>(
        string key, Loader<TState, T> loader, HybridCacheEntryOptions? options, IEnumerable<string>? tags, CancellationToken cancellationToken)
    {
        // Bypass the cache for a blank key. A suffix would make it valid, and unrelated callers would share one entry.
        if (string.IsNullOrWhiteSpace(key))
            return await store.BypassAsync(sharedKey: null, loader.State, loader.Factory, options, cancellationToken).ConfigureAwait(false);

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
            return await store.BypassAsync(shared, loader.State, loader.Factory, options, cancellationToken).ConfigureAwait(false);
        }

        return read.Tags.AsSpan().ContainsAnyExcept(header.Tags)
            ? await GetWithMoreTagsAsync(read, header, loader, cancellationToken).ConfigureAwait(false)
            : await GetValueAsync(read, header, loader, cancellationToken).ConfigureAwait(false);
    }

    protected ValueTask WriteHeaderAsync(Read read, EntryHeader header, CancellationToken cancellationToken) =>
        store.WriteAsync(EntryStore.HeaderKey(read.Key, read.Removed), header.Format(), read.Options, cancellationToken);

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

    private async ValueTask<T> GetValueAsync<TState, T>(
        Read read, EntryHeader header, Loader<TState, T> loader, CancellationToken cancellationToken)
    {
        ValueTask<T> reading = loader.ReadValue is { } readValue
            ? readValue(read, header, cancellationToken)
            : inner.GetOrCreateAsync(
                EntryStore.ValueKey(read.Key, header.ValueId), loader.State, loader.Factory, read.Options, tags: null, cancellationToken);
        T value = await reading.ConfigureAwait(false);
        if (read.Rejects(header))
            _ = store.DeleteValueAsync(read.Key, header.ValueId);
        return value;
    }

    /// <summary>
    /// Reads through a header that lacks some of the reader's tags. A missing value is loaded under a new ID, because copies of this header
    /// would still lead to it after one of those tags was removed.
    /// </summary>
    private async ValueTask<T> GetWithMoreTagsAsync<TState, T>(
        Read read, EntryHeader header, Loader<TState, T> loader, CancellationToken cancellationToken)
    {
        // Only the first read copies a value into memory. Only the second can tell a stored default value from a miss.
        T found = await ReadAsync(HybridCacheEntryFlags.DisableUnderlyingData).ConfigureAwait(false);
        return default(T) is null && found is not null ? found : await ReadAsync(NoWrites).ConfigureAwait(false);

        ValueTask<T> ReadAsync(HybridCacheEntryFlags flags) => GetValueAsync(
            read with { Options = store.AddFlags(read.Options, flags) }, header, new Loader<TState, T>(loader.State, LoadAsync), cancellationToken);

        async ValueTask<T> LoadAsync(TState own, CancellationToken token)
        {
            EntryHeader tagged = (header with { Tags = [.. header.Tags.Union(read.Tags)] }).WithDerivedId();
            await WriteHeaderAsync(read, tagged, token).ConfigureAwait(false);
            return await GetValueAsync(read, tagged, loader with { State = own }, token).ConfigureAwait(false);
        }
    }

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
            if (read.Removed.IsBehind(header))
                continue;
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

    /// <summary>The caller's way to load a missing value.</summary>
    /// <param name="ReadValue">If set, reads or creates a header's value in the inner cache. The factory then serves only uncached reads.</param>
    protected readonly record struct Loader<TState, T>(
        TState State, Func<TState, CancellationToken, ValueTask<T>> Factory, Func<Read, EntryHeader, CancellationToken, ValueTask<T>>? ReadValue = null);

    protected readonly record struct Read(string Key, ulong Hash, ulong[] Tags, HybridCacheEntryOptions? Options, RemovalState Removed)
    {
        public bool Rejects(EntryHeader header) => Removed.IsRemoved(Hash, header, Tags);
    }
}
