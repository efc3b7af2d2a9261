using System.Buffers.Binary;
using System.IO.Hashing;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// The framing of a transaction in a log file: the entry's Adler-32 as a 64-bit number, the length, the entry, and the byte 'B'. The
/// checksum covers only the entry. The end marker distinguishes a finished write from an unfinished one.
/// </summary>
internal static class LogRecord
{
    /// <summary>The number of bytes before the entry.</summary>
    public const int PrefixLength = 12;

    /// <summary>The number of bytes that the framing adds to an entry.</summary>
    public const int Overhead = PrefixLength + 1;

    /// <summary>The smallest entry: a transaction header (clientId, cxid, zxid, time, type).</summary>
    public const int MinEntryLength = 32;

    public const byte EndMarker = 0x42;

    private const int ZxidOffset = 12;
    private const int TimeOffset = 20;

    public static Zxid ZxidOf(ReadOnlySpan<byte> entry) => new(BinaryPrimitives.ReadInt64BigEndian(entry[ZxidOffset..]));

    /// <summary>Reads an entry's timestamp, which the leader assigned, in Unix milliseconds.</summary>
    public static long TimeOf(ReadOnlySpan<byte> entry) => BinaryPrimitives.ReadInt64BigEndian(entry[TimeOffset..]);

    public static (long Checksum, int Length) ReadPrefix(ReadOnlySpan<byte> prefix) =>
        (BinaryPrimitives.ReadInt64BigEndian(prefix), BinaryPrimitives.ReadInt32BigEndian(prefix[8..]));

    public static bool Matches(long checksum, ReadOnlySpan<byte> entry) => checksum == Adler32.HashToUInt32(entry);

    /// <summary>Writes a complete record and returns its length.</summary>
    public static int Write(Span<byte> destination, ReadOnlySpan<byte> entry)
    {
        BinaryPrimitives.WriteInt64BigEndian(destination, Adler32.HashToUInt32(entry));
        BinaryPrimitives.WriteInt32BigEndian(destination[8..], entry.Length);
        entry.CopyTo(destination[PrefixLength..]);
        destination[PrefixLength + entry.Length] = EndMarker;
        return entry.Length + Overhead;
    }
}
