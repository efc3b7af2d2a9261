using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>
/// The naming scheme of a contender, which is a znode that holds or waits for a lock, lease or leadership.
/// </summary>
internal enum ContenderFamily
{
    Latch,
    Mutex,
    ReaderWriter,
    UnprefixedReaderWriter,
    Kazoo,
    Lease,
    KazooLease,
}

/// <summary>The recipe, mode and sequence number that the name of a contender's znode implies.</summary>
internal readonly record struct ContenderShape(ContenderFamily Family, LockMode Mode, int Sequence, bool IsUnprefixed)
{
    private static readonly (string BaseName, ContenderFamily Family, LockMode Mode)[] Bases =
    [
        ("lock-", ContenderFamily.Mutex, LockMode.Exclusive),
        ("latch-", ContenderFamily.Latch, LockMode.Exclusive),
        ("lease-", ContenderFamily.Lease, LockMode.Shared),
        ("__READ__", ContenderFamily.ReaderWriter, LockMode.Shared),
        ("__WRIT__", ContenderFamily.ReaderWriter, LockMode.Exclusive),
        ("__lock__", ContenderFamily.Kazoo, LockMode.Exclusive),
        ("__rlock__", ContenderFamily.Kazoo, LockMode.Shared),
        ("read-", ContenderFamily.UnprefixedReaderWriter, LockMode.Shared),
        ("write-", ContenderFamily.UnprefixedReaderWriter, LockMode.Exclusive),
        (ContenderName.WriteLockBase, ContenderFamily.Mutex, LockMode.Exclusive),
    ];

    /// <param name="stat">The znode's stat, or the default value if it cannot be read.</param>
    /// <returns>Null if the znode is not a contender.</returns>
    public static ContenderShape? Of(ZnodePath path, in ZnodeStat stat)
    {
        string name = path.Name;
        bool isEphemeral = stat.EphemeralOwner != 0 || stat == default;
        if (ContenderName.IsKazooPrefix(name))
            return isEphemeral ? new(ContenderFamily.KazooLease, LockMode.Shared, Sequence: 0, IsUnprefixed: false) : null;
        if (name is not [.., >= '0' and <= '9'])
            return null;

        foreach ((string baseName, ContenderFamily family, LockMode mode) in Bases)
        {
            if (!ContenderName.TryGetSequence(name, baseName, out int sequence) || !ContenderName.HasKnownPrefix(name, baseName))
                continue;

            ReadOnlySpan<char> prefix = ContenderName.PrefixOf(name, baseName);
            bool isPlaced = family != ContenderFamily.Lease || path.Parent.Name == "leases";

            // Only kazoo has persistent contenders. Any other persistent znode with such a name is the parent of a nested lock.
            if (isPlaced && (isEphemeral || (ContenderName.IsKazooPrefix(prefix) && stat.Cversion == 0)))
                return new(family, mode, sequence, prefix.IsEmpty);
        }

        return null;
    }
}
