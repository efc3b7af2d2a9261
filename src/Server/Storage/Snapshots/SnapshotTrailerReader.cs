using System.Buffers.Binary;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Finds the last transaction that a snapshot may contain, from its trailer. Apache writes a snapshot while the tree changes, so the
/// snapshot may contain transactions after the one in its name. If the trailer is ambiguous, the higher zxid is returned, because the
/// caller discards snapshots that may be too new.
/// </summary>
internal static class SnapshotTrailerReader
{
    private const int SealEndLength = 5;
    private const int LastZxidLength = 8;
    private const int DigestLength = 20;
    private const int TailLength = (3 * SnapshotFileReader.SealLength) + LastZxidLength + DigestLength;

    private static ReadOnlySpan<byte> SealEnd => [0, 0, 0, 1, (byte)'/'];

    /// <summary>The highest transaction whose effects an intact snapshot may contain, according to its name and trailer.</summary>
    public static Zxid ReachOf(IDisk disk, SnapshotFile file)
    {
        Span<byte> tail = stackalloc byte[TailLength];
        tail = tail[^ReadTail(disk, file, tail)..];
        Zxid reach = file.Last;
        if (tail.Length < SnapshotFileReader.SealLength)
            return reach;

        tail = tail[..^SnapshotFileReader.SealLength];
        if (EndsAt(tail, LastZxidLength))
        {
            reach = Max(reach, BinaryPrimitives.ReadInt64BigEndian(tail[^LastZxidLength..]));
            tail = tail[..^(LastZxidLength + SnapshotFileReader.SealLength)];
        }

        return EndsAt(tail, DigestLength) ? Max(reach, BinaryPrimitives.ReadInt64BigEndian(tail[^DigestLength..])) : reach;
    }

    /// <summary>Whether a seal (a checksum and "/") ends <paramref name="length"/> bytes before the end of the buffer.</summary>
    private static bool EndsAt(ReadOnlySpan<byte> tail, int length) =>
        tail.Length >= length + SnapshotFileReader.SealLength && tail[..^length].EndsWith(SealEnd);

    private static Zxid Max(Zxid left, long right) => right > left.Value ? new Zxid(right) : left;

    /// <summary>Reads the last bytes of the snapshot into the end of <paramref name="tail"/>, and returns their number.</summary>
    private static int ReadTail(IDisk disk, SnapshotFile file, Span<byte> tail)
    {
        using IDiskFile opened = disk.Open(file.Path, DiskOpenMode.Read);
        if (file.Suffix.Length > 0)
            return TryReadCompressed(opened, tail);

        int length = (int)Math.Min(tail.Length, opened.Length);
        return opened.Read(tail[^length..], opened.Length - length);
    }

    private static int TryReadCompressed(IDiskFile file, Span<byte> tail)
    {
        try
        {
            return ReadCompressed(file, tail);
        }
        catch (InvalidDataException)
        {
            // The snapshot is damaged. Ignore that here, because the checksum verification reports it.
            return 0;
        }
    }

    private static int ReadCompressed(IDiskFile file, Span<byte> tail)
    {
        using Stream stream = SnapshotFileReader.Decompress(file);
        byte[] chunk = GC.AllocateUninitializedArray<byte>(64 * 1024);
        int known = 0;
        int count;
        while ((count = stream.ReadAtLeast(chunk, chunk.Length, throwOnEndOfStream: false)) > 0)
        {
            int fresh = Math.Min(count, tail.Length);
            tail[fresh..].CopyTo(tail);
            chunk.AsSpan(count - fresh, fresh).CopyTo(tail[^fresh..]);
            known = Math.Min(tail.Length, known + fresh);
        }

        return known;
    }
}
