using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Represents a shared value together with the version that a compare-and-set operation checks.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Value">The value, or the seed value if it has not been written.</param>
/// <param name="Version">The data version of the znode.</param>
/// <param name="Revision">
/// The ID of the transaction that wrote the value (mzxid), which increases with every write, or 0 before the first write.
/// </param>
/// <param name="Freshness">Whether the value is up to date with the server.</param>
public sealed record Versioned<T>(T Value, int Version, long Revision, Freshness Freshness = Freshness.Live)
{
    /// <summary>
    /// Gets a value that indicates whether the value has been written. If <see langword="false"/>, <see cref="Value"/> is the seed value.
    /// </summary>
    public bool IsWritten => Revision != 0;
}
