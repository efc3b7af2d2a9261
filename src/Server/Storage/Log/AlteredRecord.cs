using System.IO.Hashing;
using System.Numerics;

namespace Coordination.Server.Storage;

/// <summary>
/// Detects a log record that was written completely and had one byte corrupted later. Such a record must not be discarded as a torn write,
/// but it can look like one: a sector of zeros in it may be ordinary data or a sector that never reached the disk (a lost sector). If
/// changing one byte would make the checksum match, the zeros are taken to be data. The exception is a byte inside the all-zero sector
/// itself, because it may have been the only nonzero byte of a lost sector.
/// </summary>
internal static class AlteredRecord
{
    private const int Modulus = 65521;

    // In an entry longer than this, a checksum mismatch is attributed to one corrupted byte only if a single flipped bit explains it.
    // Adler-32 is weak: in a long entry, one in ten sectors that never reached the disk would be mistaken for a corrupted byte, but only a
    // few in a thousand for a flipped bit.
    private const int LongEntry = 4096;

    /// <summary>Whether the record at <paramref name="start"/> is intact except for one byte of its checksum, length or entry.</summary>
    /// <param name="end">The latest offset at which the record can end: the start of the next record, or the end of the data.</param>
    public static bool IsAt(IDiskFile file, long start, long end, int maxEntryLength)
    {
        Span<byte> prefix = stackalloc byte[LogRecord.PrefixLength];
        if (end - start < LogRecord.MinEntryLength + LogRecord.Overhead || file.Read(prefix, start) < prefix.Length)
            return false;

        (long checksum, int length) = LogRecord.ReadPrefix(prefix);
        long lengthByEnd = end - start - LogRecord.Overhead;
        return IsIntactExceptOneByte(file, start, checksum, length, end, maxEntryLength)
            || (lengthByEnd <= maxEntryLength && HasOtherLength(file, start, length, (int)lengthByEnd)
                && ReadEntry(file, start, (int)lengthByEnd) is { } entry && LogRecord.Matches(checksum, entry));
    }

    private static bool IsIntactExceptOneByte(IDiskFile file, long start, long checksum, int length, long end, int maxEntryLength)
    {
        if (length < LogRecord.MinEntryLength || length > maxEntryLength || start + length + LogRecord.Overhead > end)
            return false;
        if (ReadEntry(file, start, length) is not { } entry)
            return false;

        uint found = Adler32.HashToUInt32(entry);
        return HasOtherChecksum(file, start, checksum ^ found) || IsOneByteOf(file, start, entry, (uint)checksum, found);
    }

    /// <summary>Reads the entry. Returns null unless the end marker follows it.</summary>
    private static byte[]? ReadEntry(IDiskFile file, long start, int length)
    {
        byte[] entry = new byte[length + 1];
        bool isMarked = file.Read(entry, start + LogRecord.PrefixLength) == entry.Length && entry[length] == LogRecord.EndMarker;
        return isMarked ? entry[..length] : null;
    }

    private static bool HasOtherChecksum(IDiskFile file, long start, long difference)
    {
        int shift = BitOperations.TrailingZeroCount(difference) & ~7;
        return difference != 0 && (ulong)difference >> shift <= byte.MaxValue && !LogTail.IsLost(file, start + 7 - (shift / 8), start);
    }

    private static bool HasOtherLength(IDiskFile file, long start, int length, int lengthByEnd)
    {
        for (int index = 0; index < sizeof(int); index++)
        {
            int shift = 24 - (index * 8);
            if ((byte)(length >> shift) != (byte)(lengthByEnd >> shift) && !LogTail.IsLost(file, start + 8 + index, start))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Whether one changed byte of the entry explains the checksum mismatch. Adding d to the k-th byte from the end adds d to Adler-32's
    /// first sum and k * d to its second, so d and k can be computed from the two checksums and tested for plausibility.
    /// </summary>
    private static bool IsOneByteOf(IDiskFile file, long start, byte[] entry, uint expected, uint found)
    {
        int change = Difference(found & 0xFFFF, expected & 0xFFFF);
        int signed = change > Modulus / 2 ? change - Modulus : change;
        if (signed == 0 || Math.Abs(signed) > byte.MaxValue)
            return false;

        long weighted = Difference(found >> 16, expected >> 16);
        long distance = weighted * Inverse(change) % Modulus;
        for (long fromEnd = distance; fromEnd <= entry.Length; fromEnd += Modulus)
        {
            long index = entry.Length - fromEnd;
            if (fromEnd > 0 && IsChange(entry[index] - signed, entry[index], entry.Length)
                && !LogTail.IsLost(file, start + LogRecord.PrefixLength + index, start))
                return true;
        }

        return false;
    }

    private static bool IsChange(int before, byte now, int entryLength) =>
        before is >= 0 and <= byte.MaxValue && (entryLength <= LongEntry || BitOperations.IsPow2(before ^ now));

    private static int Difference(uint left, uint right) => (int)((left + Modulus - right) % Modulus);

    // Computes the modular inverse by Fermat's little theorem, which applies because the modulus is prime.
    private static long Inverse(long value)
    {
        long result = 1;
        for (int exponent = Modulus - 2; exponent > 0; exponent >>= 1)
        {
            if ((exponent & 1) == 1)
                result = result * value % Modulus;
            value = value * value % Modulus;
        }

        return result;
    }
}
