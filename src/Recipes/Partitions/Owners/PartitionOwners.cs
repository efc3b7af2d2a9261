using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Represents the owners of a partitioner's partitions at one moment.</summary>
/// <remarks>The result is only a hint, because a partition can move at any time. Only a <see cref="Partition"/> entitles you to work on it.</remarks>
/// <param name="Identities">
/// The <see cref="PartitionedServiceOptions.Identity"/> of each partition's owner, by partition name, or <see langword="null"/> if the owners
/// are unknown. They are unknown while no instance runs, read permission is denied, or the group stores no assignment, as when it hashes.
/// </param>
/// <param name="Freshness">Whether the value is current. During an outage, it has the last known owners.</param>
public sealed record PartitionOwners(IReadOnlyDictionary<string, string>? Identities, Freshness Freshness)
{
    /// <summary>Gets the value that says that the owners are unknown.</summary>
    public static PartitionOwners Unknown { get; } = new(Identities: null, Freshness.Live);

    /// <summary>Gets a value that indicates whether the owners are known.</summary>
    public bool IsKnown => Identities is not null;

    /// <summary>Finds a partition's owner without contacting a server.</summary>
    /// <param name="partition">The name of the partition.</param>
    /// <returns>The owner's identity, or <see langword="null"/> if the partition has no owner or the owners are unknown.</returns>
    public string? OwnerOf(string partition)
    {
        ArgumentNullException.ThrowIfNull(partition);
        return Identities?.GetValueOrDefault(partition);
    }
}
