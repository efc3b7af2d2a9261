using System.Globalization;

namespace Coordination.Recipes;

/// <summary>
/// Parses contender names in Curator's layout: <c>_c_&lt;uuid&gt;-lock-0000000042</c>. The sequence number follows the last occurrence of
/// the base name (<c>lock-</c>, <c>latch-</c>), so names with other clients' prefixes (Go, subclassed kazoo) are recognized too.
/// </summary>
internal static class ContenderName
{
    /// <summary>Sequence numbers above this cause a warning, because the server's counter has fewer than ten million values left.</summary>
    public const int SequenceWarning = int.MaxValue - 10_000_000;

    /// <summary>
    /// Whether a name starts with Curator's <c>_c_</c> prefix. Such a child is assumed to be a contender, not another lock's path.
    /// </summary>
    public static bool IsProtected(string name) => name.StartsWith("_c_", StringComparison.Ordinal);

    /// <summary>Whether a name lacks the UUID of version 8 that this SDK has used since 0.8.0. Curator's UUIDs have version 4.</summary>
    public static bool MayBeCurator(string name) =>
        !(IsProtected(name) && name.Length > 39 && Guid.TryParse(name.AsSpan(3, 36), out Guid id) && id.Version == 8);

    /// <summary>
    /// Parses the sequence number after the base name, or returns false if the child is not named like a contender. The number is negative
    /// after the server's counter has overflowed.
    /// </summary>
    public static bool TryGetSequence(string name, string baseName, out int sequence)
    {
        sequence = 0;
        int at = name.LastIndexOf(baseName, StringComparison.Ordinal);
        if (at < 0)
            return false;

        ReadOnlySpan<char> digits = name.AsSpan(at + baseName.Length);
        bool negative = digits is ['-', ..];
        return digits.Length == (negative ? 11 : 10)
            && int.TryParse(digits, negative ? NumberStyles.AllowLeadingSign : NumberStyles.None, CultureInfo.InvariantCulture, out sequence);
    }

    /// <summary>
    /// Subtracts two sequence numbers with serial-number arithmetic, which stays correct when the counter overflows. The result is negative
    /// if <paramref name="sequence"/> comes before <paramref name="reference"/>.
    /// </summary>
    public static int Distance(int sequence, int reference) => unchecked(sequence - reference);
}
