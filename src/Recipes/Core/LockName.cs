using System.Globalization;
using System.Text;
using Coordination.Protocol;

namespace Coordination.Recipes;

internal static class LockName
{
    private const int MaxLevels = 1000;

    // A request has just over 1 MiB by default.
    private const int MaxBytes = 1_000_000;

    // The client creates a znode for each level, and keeps the path of each in memory.
    private const int MaxBytesOfAllLevels = 64_000_000;

    // A path may exceed a name's limits by this much, which leaves space for a base path.
    private const int SpareLevels = 100;
    private const int SpareBytes = 40_000;

    /// <summary>
    /// Returns the path for a name whose segments are separated by <c>/</c>. It is always under <paramref name="basePath"/>.
    /// </summary>
    public static ZnodePath ToPath(ZnodePath basePath, string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (SizeViolation(name) is { } violation)
            throw new ArgumentException(OneLine(violation), nameof(name));

        // Most names need no encoding.
        string joined = basePath.IsRoot ? "/" + name : basePath.Value + "/" + name;
        if (!name.Contains('%', StringComparison.Ordinal) && ZnodePath.TryParse(joined, provider: null, out ZnodePath plain))
            return plain;

        return basePath / EncodeLevels(name);
    }

    /// <summary>Returns why a name is too long or too deep for any recipe, or null if it is not.</summary>
    public static string? SizeViolation(string name) =>
        name.Length < MaxLevels ? null : SizeViolation(name, isPath: false) ?? SizeViolation(EncodeLevels(name), isPath: false);

    /// <summary>Returns the path, or throws if it is too long or too deep for a recipe.</summary>
    public static ZnodePath CheckSize(ZnodePath path) => path.Value.Length >= MaxLevels && SizeViolation(path.Value, isPath: true) is { } violation
        ? throw new ArgumentException(OneLine(violation), nameof(path))
        : path;

    /// <summary>Reverses <see cref="ToPath"/>.</summary>
    public static string FromPath(ZnodePath basePath, ZnodePath path) => string.Join(
        '/', path.Value[basePath.Value.Length..].TrimStart('/').Split('/').Select(static level => level == "%" ? "" : Uri.UnescapeDataString(level)));

    /// <summary>Whether a lock name has a leading, trailing or doubled slash, which changes the path that the name maps to.</summary>
    public static bool HasExtraSlash(string name) =>
        name.StartsWith('/') || name.EndsWith('/') || name.Contains("//", StringComparison.Ordinal);

    private static string? SizeViolation(string text, bool isPath)
    {
        (string kind, int spareLevels, int spareBytes) = isPath ? ("path", SpareLevels, SpareBytes) : ("name", 0, 0);
        int levels = text.AsSpan().Count('/') + (isPath ? 0 : 1);
        if (levels > MaxLevels + spareLevels)
        {
            return Invariant($"The {kind} '{Shorten(text, 60)}' has {levels} levels, and the limit is {MaxLevels + spareLevels}. ")
                + "Pass text from users through DistributedLockName.Escape, because '/' separates the levels.";
        }

        int bytes = Encoding.UTF8.GetByteCount(text);
        int maxBytes = Math.Min(MaxBytes, MaxBytesOfAllLevels / Math.Max(1, levels - spareLevels)) + spareBytes;
        return bytes > maxBytes
            ? Invariant($"The {kind} '{Shorten(text, 60)}' has {bytes} bytes in {levels} level(s), and the limit is {maxBytes}. ")
                + "Use fewer levels, or a hash in place of long text."
            : null;
    }

    private static string EncodeLevels(string name) => string.Join('/', name.Split('/').Select(Encode));

    /// <summary>
    /// Percent-encodes a segment that is not a valid znode name. The percent sign is encoded too, so that a name cannot collide with the
    /// encoding of another. An empty segment becomes a lone percent sign, which no other segment produces.
    /// </summary>
    private static string Encode(string level)
    {
        if (level.Length == 0)
            return "%";
        if (level is "." or "..")
            return level.Replace(".", "%2E", StringComparison.Ordinal);
        if (!level.Contains('%', StringComparison.Ordinal) && ZnodePath.Violation("/" + level) is null)
            return level;

        var text = new StringBuilder(level.Length + 8);
        Span<byte> bytes = stackalloc byte[4];
        foreach (Rune rune in level.EnumerateRunes())
        {
            if (rune.Value != '%' && rune.IsBmp && ZnodePath.Violation("/x" + (char)rune.Value) is null)
            {
                text.Append((char)rune.Value);
                continue;
            }

            foreach (byte b in bytes[..rune.EncodeToUtf8(bytes)])
                text.Append('%').Append(b.ToString("X2", CultureInfo.InvariantCulture));
        }

        return text.ToString();
    }
}
