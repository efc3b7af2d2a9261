using System.Globalization;
using System.Text;
using Coordination.Protocol;

namespace Coordination.Recipes;

internal static class LockName
{
    /// <summary>
    /// Returns the path for a name whose segments are separated by <c>/</c>. It is always under <paramref name="basePath"/>.
    /// </summary>
    public static ZnodePath ToPath(ZnodePath basePath, string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);

        // Most names need no encoding.
        string joined = basePath.IsRoot ? "/" + name : basePath.Value + "/" + name;
        if (!name.Contains('%', StringComparison.Ordinal) && ZnodePath.TryParse(joined, provider: null, out ZnodePath plain))
            return plain;

        ZnodePath path = basePath;
        foreach (string level in name.Split('/'))
            path /= Encode(level);
        return path;
    }

    /// <summary>Reverses <see cref="ToPath"/>.</summary>
    public static string FromPath(ZnodePath basePath, ZnodePath path) => string.Join(
        '/', path.Value[basePath.Value.Length..].TrimStart('/').Split('/').Select(static level => level == "%" ? "" : Uri.UnescapeDataString(level)));

    /// <summary>Whether a lock name has a leading, trailing or doubled slash, which changes the path that the name maps to.</summary>
    public static bool HasExtraSlash(string name) =>
        name.StartsWith('/') || name.EndsWith('/') || name.Contains("//", StringComparison.Ordinal);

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
