using System.Buffers;
using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>
/// The naming scheme of a contender, which is a znode that holds or waits for a lock, lease or leadership. Contenders with the same parent
/// and the same family form one queue.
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
    private const int KazooPrefixLength = 32;

    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789abcdef");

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
    ];

    /// <param name="stat">The znode's stat, or the default value if it cannot be read.</param>
    /// <returns>Null if the znode is not a contender.</returns>
    public static ContenderShape? Of(ZnodePath path, in ZnodeStat stat)
    {
        string name = path.Name;
        bool isEphemeral = stat.EphemeralOwner != 0 || stat == default;
        if (IsKazooPrefix(name))
            return isEphemeral ? new(ContenderFamily.KazooLease, LockMode.Shared, Sequence: 0, IsUnprefixed: false) : null;
        if (name is not [.., >= '0' and <= '9'])
            return null;

        foreach ((string baseName, ContenderFamily family, LockMode mode) in Bases)
        {
            if (!ContenderName.TryGetSequence(name, baseName, out int sequence))
                continue;

            // The base name must be a separate word, so that block-0000000001 and thread-0000000001 are not mistaken for lock- and read-
            // znodes.
            ReadOnlySpan<char> prefix = name.AsSpan(0, name.LastIndexOf(baseName, StringComparison.Ordinal));
            bool isKazoo = IsKazooPrefix(prefix);
            bool isNamed = prefix.IsEmpty || (family != ContenderFamily.UnprefixedReaderWriter && (isKazoo || !char.IsLetter(prefix[^1])));
            bool isPlaced = family != ContenderFamily.Lease || path.Parent.Name == "leases";

            // Only kazoo has persistent contenders. Any other persistent znode with such a name is the parent of a nested lock.
            if (isNamed && isPlaced && (isEphemeral || (isKazoo && stat.Cversion == 0)))
                return new(family, mode, sequence, prefix.IsEmpty);
        }

        return null;
    }

    private static bool IsKazooPrefix(ReadOnlySpan<char> text) => text.Length == KazooPrefixLength && !text.ContainsAnyExcept(HexDigits);
}
