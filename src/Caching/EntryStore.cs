using System.Buffers.Binary;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.Logging;

namespace Coordination.Caching;

/// <summary>Lays out entries in the inner cache: a header under a stable key, a value under its ID, and the tags of a set value.</summary>
internal sealed partial class EntryStore(HybridCache inner, HybridCacheEntryFlags defaultFlags, ILogger logger)
{
    /// <summary>The number of characters that are appended to a key.</summary>
    public const int SuffixLength = 18;

    private const HybridCacheEntryFlags Uncached = HybridCacheEntryFlags.DisableLocalCache | HybridCacheEntryFlags.DisableDistributedCache;

    private static readonly HybridCacheEntryOptions[] Levels =
        [new() { Flags = HybridCacheEntryFlags.DisableDistributedCache }, new() { Flags = HybridCacheEntryFlags.DisableLocalCache }];

    public static string HeaderKey(string key, RemovalState removed) => WithSuffix(key, 'h', removed.Scope);

    public static string ValueKey(string key, ulong id) => WithSuffix(key, 'v', id);

    public static string TagsKey(string key, ulong id) => WithSuffix(key, 't', id);

    public HybridCacheEntryOptions? AddFlags(HybridCacheEntryOptions? options, HybridCacheEntryFlags flags) => flags == HybridCacheEntryFlags.None
        ? options
        : new()
        {
            Expiration = options?.Expiration,
            LocalCacheExpiration = options?.LocalCacheExpiration,
            Flags = (options?.Flags ?? defaultFlags) | flags,
        };

    /// <summary>Reads a header or tags. All such reads go through here, because concurrent reads of a key must have the same state type.</summary>
    public ValueTask<string?> ReadAsync(
        string innerKey, Func<CancellationToken, ValueTask<string?>> create, HybridCacheEntryOptions? options, CancellationToken cancellationToken) =>
        inner.GetOrCreateAsync(innerKey, create, WithoutSize(options), tags: null, cancellationToken);

    /// <summary>Writes a header or tags.</summary>
    public ValueTask WriteAsync(string innerKey, string text, HybridCacheEntryOptions? options, CancellationToken cancellationToken) =>
        inner.SetAsync(innerKey, text, WithoutSize(options), tags: null, cancellationToken);

    public ValueTask<string?> FindAsync(string innerKey, HybridCacheEntryOptions? options, CancellationToken cancellationToken) =>
        ReadAsync(innerKey, static _ => default, AddFlags(options, HybridCacheEntryFlags.DisableUnderlyingData), cancellationToken);

    /// <summary>Runs a factory without caching its value. Concurrent callers with the same key share one run if the inner cache can.</summary>
    public ValueTask<T> BypassAsync<TState, T>(
        string? sharedKey,
        TState state,
        Func<TState, CancellationToken, ValueTask<T>> factory,
        HybridCacheEntryOptions? options,
        CancellationToken cancellationToken)
    {
        // Microsoft's cache shares a value that it may not store. FusionCache would run all the factories, one after another.
        bool canShare = inner.GetType().Assembly == typeof(HybridCacheOptions).Assembly;
        if (sharedKey is not null && canShare)
            return inner.GetOrCreateAsync(sharedKey, state, factory, AddFlags(options, Uncached), tags: null, cancellationToken);

        cancellationToken.ThrowIfCancellationRequested();
        bool isLookupOnly = (options?.Flags ?? defaultFlags).HasFlag(HybridCacheEntryFlags.DisableUnderlyingData);
        return isLookupOnly ? default : factory(state, cancellationToken);
    }

    /// <summary>Deletes a value from both levels. A failure is only logged, because no reader accepts a removed value.</summary>
    public async Task DeleteValueAsync(string key, ulong id)
    {
        try
        {
            await inner.RemoveAsync([ValueKey(key, id), TagsKey(key, id)], CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            DeleteFailed(logger, e);
        }
    }

    /// <summary>Deletes what a published change has made obsolete. The two levels can hold different headers.</summary>
    public async Task DeleteRemovedAsync(string key, PendingRemoval change, RemovalState removed)
    {
        try
        {
            string headerKey = HeaderKey(key, removed);
            HashSet<ulong> ids = change.ReplacedId == 0 ? [] : [change.ReplacedId];
            foreach (HybridCacheEntryOptions level in Levels)
            {
                if (await FindAsync(headerKey, level, CancellationToken.None).ConfigureAwait(false) is not { } text)
                    continue;
                EntryHeader header = EntryHeader.Parse(text);
                if (!removed.IsBehind(header) && removed.IsRemoved(change.Hash, header, []))
                    ids.Add(header.ValueId);
            }

            await Task.WhenAll(ids.Select(id => DeleteValueAsync(key, id))).ConfigureAwait(false);
            if (ids.Count > 0 && change.SetId == 0)
                await inner.RemoveAsync(headerKey, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            DeleteFailed(logger, e);
        }
    }

    /// <summary>Appends <c>@</c>, the kind and 16 hexadecimal digits. Every hit needs two keys, and a format string takes much longer.</summary>
    private static string WithSuffix(string key, char kind, ulong number)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, number);
        Span<char> suffix = stackalloc char[SuffixLength];
        (suffix[0], suffix[1]) = ('@', kind);
        Convert.TryToHexStringLower(bytes, suffix[2..], out _);
        return string.Concat(key, suffix);
    }

    /// <summary>Drops the <c>LocalSize</c> of version 11, which describes the value and must not count again for its header.</summary>
    private static HybridCacheEntryOptions? WithoutSize(HybridCacheEntryOptions? options) =>
        options is null ? null : new() { Expiration = options.Expiration, LocalCacheExpiration = options.LocalCacheExpiration, Flags = options.Flags };

    [LoggerMessage(7002, LogLevel.Warning, "Cannot delete a removed entry from the distributed cache. It is not served, but stays until it expires.")]
    private static partial void DeleteFailed(ILogger logger, Exception exception);
}
