using System.Buffers.Binary;
using System.Globalization;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Cli.Znodes;

/// <summary>The big-endian integers that counters and shared counts store.</summary>
internal static class BinaryNumber
{
    /// <summary>Converts decimal digits to an integer of 4 or 8 bytes.</summary>
    public static byte[] Encode(string digits, int size)
    {
        (long min, long max) = size == sizeof(int) ? (int.MinValue, int.MaxValue) : (long.MinValue, long.MaxValue);
        if (!long.TryParse(digits, NumberStyles.Integer, CultureInfo.InvariantCulture, out long number) || number < min || number > max)
            throw CliException.Usage(Invariant($"{OptionOf(size)} needs a whole number from {min} to {max}, without separators."));

        return (size == sizeof(int) ? new Int32Format().Write((int)number) : new Int64Format().Write(number)).ToArray();
    }

    /// <summary>Describes the effect of replacing a binary number with digits or with a number of another size.</summary>
    /// <returns>Null if the old value is not a binary number, or if the new one has its format.</returns>
    public static string? DescribeMismatch(Znode old, byte[] value, bool isValueBinary)
    {
        int size = old.Data.Length;
        if (size is not (sizeof(int) or sizeof(long)) || IsText(old.Data.Span) || (isValueBinary && value.Length == size))
            return null;

        string format = isValueBinary ? Invariant($"one of {value.Length} bytes") : "text";
        string effect = size == sizeof(int) && value.Length == size ? Invariant($"gets {Decode(value)}") : "fails";
        return Invariant($"{old.Path} held {Decode(old.Data.Span)} as a binary number of {size} bytes, and now holds {format}. ")
            + $"An application that reads it as a counter {effect}. To store a number in that format, set it again with {OptionOf(size)}.";
    }

    private static string OptionOf(int size) => size == sizeof(int) ? "--int32" : "--int64";

    private static long Decode(ReadOnlySpan<byte> data) =>
        data.Length == sizeof(int) ? BinaryPrimitives.ReadInt32BigEndian(data) : BinaryPrimitives.ReadInt64BigEndian(data);

    private static bool IsText(ReadOnlySpan<byte> value) =>
        SafeText.AsText(value) is { } text && !text.Any(static c => char.IsControl(c) && c is not ('\t' or '\r' or '\n'));
}
