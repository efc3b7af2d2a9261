namespace Coordination.Recipes;

/// <summary>Provides a method for building lock names from arbitrary values.</summary>
public static class DistributedLockName
{
    /// <summary>Makes a value one segment of a lock name, as <c>RequireLock</c> does for its placeholders.</summary>
    /// <remarks>
    /// Only <c>/</c> is replaced, by <c>%2F</c>. ASP.NET Core leaves that sequence undecoded in a route value, so a key takes the same lock
    /// whether it comes from the route or from a header.
    /// </remarks>
    /// <param name="value">The value, such as a Base64 idempotency key.</param>
    /// <returns>The text to use in the name for <see cref="IDistributedLockProvider.CreateLock"/>.</returns>
    public static string Escape(string value)
    {
        ArgumentNullException.ThrowIfNull(value);
        return value.Replace("/", "%2F", StringComparison.Ordinal);
    }
}
