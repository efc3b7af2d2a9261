using System.Buffers.Binary;

namespace Coordination.Server.Storage;

/// <summary>The first 16 bytes of a log or snapshot: a magic number, the format version, and a database ID that Apache ignores.</summary>
internal static class FileHeader
{
    public const int Length = 16;

    /// <summary>The ASCII bytes "ZKLG".</summary>
    public const int LogMagic = 0x5A4B4C47;

    /// <summary>The ASCII bytes "ZKSN".</summary>
    public const int SnapshotMagic = 0x5A4B534E;

    private const int FormatVersion = 2;

    public static void WriteLog(Span<byte> destination) => Write(destination, LogMagic, databaseId: 0);

    public static void WriteSnapshot(Span<byte> destination) => Write(destination, SnapshotMagic, databaseId: -1);

    /// <summary>Reads the magic number. Like Apache, this server checks no other header field.</summary>
    public static int ReadMagic(ReadOnlySpan<byte> header) => BinaryPrimitives.ReadInt32BigEndian(header);

    private static void Write(Span<byte> destination, int magic, long databaseId)
    {
        BinaryPrimitives.WriteInt32BigEndian(destination, magic);
        BinaryPrimitives.WriteInt32BigEndian(destination[4..], FormatVersion);
        BinaryPrimitives.WriteInt64BigEndian(destination[8..], databaseId);
    }
}
