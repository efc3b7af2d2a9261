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

    /// <summary>Throws if a value is text that would replace a binary number, which a counter would then misread or reject.</summary>
    public static void RejectText(Znode old, ReadOnlySpan<byte> value)
    {
        if (IsText(value) && IsNumber(old.Data.Span, isMeantAsNumber: ValueFormat.IsDigits(value)))
            throw Refusal(old, "text");
    }

    /// <summary>Throws if a binary number would replace one of the other size.</summary>
    public static void RejectOtherSize(Znode old, int size)
    {
        if (old.Data.Length != size && IsNumber(old.Data.Span, isMeantAsNumber: true))
            throw Refusal(old, Invariant($"one of {size} bytes"));
    }

    // A small number, positive or negative, has bytes that no text has. A large one looks like text in a legacy code page, so it counts
    // only if the user is writing a number.
    private static bool IsNumber(ReadOnlySpan<byte> data, bool isMeantAsNumber) =>
        data.Length is sizeof(int) or sizeof(long) && !IsText(data) && (isMeantAsNumber || data[0] == 0xff || data.ContainsAnyInRange((byte)0, (byte)8));

    private static CliException Refusal(Znode old, string format) => new(
        ExitCodes.Conflict,
        Invariant($"{old.Path} holds {Decode(old.Data.Span)} as a binary number of {old.Data.Length} bytes, and a counter cannot read {format}. ")
        + $"Nothing was changed. Store a number with 'set {OptionOf(old.Data.Length)}', or other bytes with 'set --base64'.");

    private static string OptionOf(int size) => size == sizeof(int) ? "--int32" : "--int64";

    private static long Decode(ReadOnlySpan<byte> data) =>
        data.Length == sizeof(int) ? BinaryPrimitives.ReadInt32BigEndian(data) : BinaryPrimitives.ReadInt64BigEndian(data);

    // The pattern matches the UTF-16 that Windows PowerShell redirects into a file.
    private static bool IsText(ReadOnlySpan<byte> value) => value is [0xff, 0xfe, >= (byte)' ', 0, ..]
        || (SafeText.AsText(value) is { } text && !text.Any(static c => char.IsControl(c) && c is not ('\t' or '\r' or '\n' or '\f' or '\e')));
}
