using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Text;
using Coordination.Protocol;

namespace Coordination.Server.Tree;

/// <summary>
/// Apache's tree digest, version 2: the sum modulo 2^64 of one CRC-32 per znode. A change updates it without walking the tree, and two
/// replicas can be compared in constant time. It excludes ACLs and the znodes under /zookeeper.
/// </summary>
internal static class TreeDigest
{
    /// <summary>The digest format version, which is stored with each digest.</summary>
    public const int Version = 2;

    private const int StatSize = 60;
    private const int ShortPath = 512;

    // A znode up to this size is copied into one buffer and checksummed in one call, because each call has a fixed cost.
    private const int ShortZnode = 2048;

    /// <summary>Whether the digest includes a znode.</summary>
    /// <param name="path">The full path in UTF-8, empty for the root.</param>
    public static bool Covers(ReadOnlySpan<byte> path) => !path.StartsWith("/zookeeper/"u8);

    /// <summary>Returns a znode's contribution to the digest, or 0 if it is excluded. The root's path is empty.</summary>
    [SkipLocalsInit]
    public static uint OfZnode(string path, ReadOnlySpan<byte> data, in PersistedStat stat)
    {
        int bound = Encoding.UTF8.GetMaxByteCount(path.Length);
        byte[]? rented = bound > ShortPath ? BufferPool.Rent(bound) : null;
        Span<byte> bytes = rented ?? stackalloc byte[ShortPath];
        uint share = OfZnode(bytes[..Encoding.UTF8.GetBytes(path, bytes)], data, stat);
        if (rented is not null)
            BufferPool.Return(rented);
        return share;
    }

    /// <summary>Returns a znode's contribution to the digest, or 0 if it is excluded. The root's UTF-8 path is empty.</summary>
    [SkipLocalsInit]
    public static uint OfZnode(ReadOnlySpan<byte> path, ReadOnlySpan<byte> data, in PersistedStat stat)
    {
        if (!Covers(path))
            return 0;

        int size = path.Length + data.Length;
        if (size > ShortZnode - StatSize)
        {
            Span<byte> fields = stackalloc byte[StatSize];
            WriteStat(fields, stat);
            Crc32 crc = new();
            crc.Append(path);
            crc.Append(data);
            crc.Append(fields);
            return crc.GetCurrentHashAsUInt32();
        }

        Span<byte> all = stackalloc byte[ShortZnode];
        path.CopyTo(all);
        data.CopyTo(all[path.Length..]);
        WriteStat(all[size..], stat);
        return Crc32.HashToUInt32(all[..(size + StatSize)]);
    }

    private static void WriteStat(Span<byte> fields, in PersistedStat stat)
    {
        BinaryPrimitives.WriteInt64BigEndian(fields, stat.Czxid);
        BinaryPrimitives.WriteInt64BigEndian(fields[8..], stat.Mzxid);
        BinaryPrimitives.WriteInt64BigEndian(fields[16..], stat.Pzxid);
        BinaryPrimitives.WriteInt64BigEndian(fields[24..], stat.Ctime);
        BinaryPrimitives.WriteInt64BigEndian(fields[32..], stat.Mtime);
        BinaryPrimitives.WriteInt32BigEndian(fields[40..], stat.Version);
        BinaryPrimitives.WriteInt32BigEndian(fields[44..], stat.Cversion);
        BinaryPrimitives.WriteInt32BigEndian(fields[48..], stat.Aversion);
        BinaryPrimitives.WriteInt64BigEndian(fields[52..], stat.EphemeralOwner);
    }
}
