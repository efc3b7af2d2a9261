namespace Coordination.Caching;

/// <summary>Provides options for <c>AddCacheInvalidation</c>.</summary>
public sealed class CacheInvalidationOptions
{
    /// <summary>
    /// Gets or sets a value indicating whether the cache stays in use while the client is disconnected, although other instances may have
    /// removed its entries. The default is <see langword="false"/>: reads bypass the cache until the client has reconnected.
    /// </summary>
    public bool ServeStaleWhileDisconnected { get; set; }
}
