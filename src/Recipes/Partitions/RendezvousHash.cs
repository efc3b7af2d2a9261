using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Coordination.Recipes;

/// <summary>
/// Ranks the members of a group for a partition. The highest-ranked member owns it. All processes and versions must agree on the ranking.
/// </summary>
internal static class RendezvousHash
{
    private const int StackLimit = 256;

    public static string? OwnerOf(IEnumerable<string> members, string partition) => members
        .Select(member => (Weight: Weight(member, partition), Member: member))
        .DefaultIfEmpty()
        .Aggregate(static (best, next) => Outranks(next, best) ? next : best).Member;

    public static bool Outranks((ulong Weight, string Member) x, (ulong Weight, string Member) y) =>
        x.Weight != y.Weight ? x.Weight > y.Weight : string.CompareOrdinal(x.Member, y.Member) > 0;

    /// <summary>
    /// Hashes a member ID and a partition name, joined by U+0000. The ID is a znode name, so it cannot contain that character.
    /// </summary>
    public static ulong Weight(string member, string partition)
    {
        int longest = Encoding.UTF8.GetMaxByteCount(member.Length + 1 + partition.Length);
        Span<byte> text = longest <= StackLimit ? stackalloc byte[StackLimit] : new byte[longest];
        int length = Encoding.UTF8.GetBytes(member, text);
        text[length++] = 0;
        length += Encoding.UTF8.GetBytes(partition, text[length..]);
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(text[..length], hash);
        return BinaryPrimitives.ReadUInt64BigEndian(hash);
    }
}
