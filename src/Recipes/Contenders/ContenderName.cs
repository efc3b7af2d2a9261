using System.Buffers;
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

    /// <summary>The base name in ZooKeeper's own <c>WriteLock</c>, whose contenders are named <c>x-&lt;session&gt;-0000000042</c>.</summary>
    public const string WriteLockBase = "-";

    private const int KazooPrefixLength = 32;

    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789abcdef");

    /// <summary>
    /// Whether a name starts with Curator's <c>_c_</c> prefix. Such a child is assumed to be a contender, not another lock's path.
    /// </summary>
    public static bool IsProtected(string name) => name.StartsWith("_c_", StringComparison.Ordinal);

    /// <summary>Whether a name lacks the UUID of version 8 that this SDK uses. Curator's UUIDs have version 4.</summary>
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

    /// <summary>Returns the text before the base name, in a name that <see cref="TryGetSequence"/> has accepted.</summary>
    public static ReadOnlySpan<char> PrefixOf(string name, string baseName) => name.AsSpan(0, name.LastIndexOf(baseName, StringComparison.Ordinal));

    /// <summary>
    /// Whether some library writes such a prefix before the base name. The base name must be a separate word, so that
    /// <c>block-0000000001</c> and <c>thread-0000000001</c> are not mistaken for contenders.
    /// </summary>
    public static bool HasKnownPrefix(string name, string baseName)
    {
        ReadOnlySpan<char> prefix = PrefixOf(name, baseName);
        return baseName switch
        {
            "read-" or "write-" => prefix.IsEmpty,
            WriteLockBase => prefix is ['x', '-', .. var session]
                && long.TryParse(session, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _),
            _ => prefix.IsEmpty || !char.IsLetter(prefix[^1]) || IsKazooPrefix(prefix),
        };
    }

    public static bool IsKazooPrefix(ReadOnlySpan<char> text) => text.Length == KazooPrefixLength && !text.ContainsAnyExcept(HexDigits);

    /// <summary>
    /// Subtracts two sequence numbers with serial-number arithmetic, which stays correct when the counter overflows. The result is negative
    /// if <paramref name="sequence"/> comes before <paramref name="reference"/>.
    /// </summary>
    public static int Distance(int sequence, int reference) => unchecked(sequence - reference);
}
