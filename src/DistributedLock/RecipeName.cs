using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Coordination.DistributedLockAdapter;

/// <summary>
/// Maps any string to a distinct name that the recipes accept. Never change the mapping: processes exclude each other only if they map a
/// lock name to the same znode.
/// </summary>
internal static class RecipeName
{
    private const string HashPrefix = "~sha256-";
    private const int MaxLength = 1024;

    // Limits the number of path segments in a name, because the first acquirer must create a znode for each segment.
    private const int MaxLevels = 32;

    public static string Of(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        bool isOrdinary = name.Length is > 0 and <= MaxLength
            && name.AsSpan().Count('/') < MaxLevels
            && !name.StartsWith(HashPrefix, StringComparison.Ordinal)
            && IsWellFormed(name);
        return isOrdinary ? name : HashPrefix + Hash(name);
    }

    /// <summary>
    /// Whether the text has no unpaired surrogate. The recipes encode every such surrogate as U+FFFD, which would merge distinct names.
    /// </summary>
    private static bool IsWellFormed(ReadOnlySpan<char> text)
    {
        while (!text.IsEmpty)
        {
            if (Rune.DecodeFromUtf16(text, out _, out int length) != OperationStatus.Done)
                return false;
            text = text[length..];
        }

        return true;
    }

    /// <summary>Hashes the raw UTF-16 code units, because an <see cref="Encoding"/> would replace unpaired surrogates.</summary>
    private static string Hash(string name)
    {
        byte[] units = new byte[name.Length * sizeof(char)];
        for (int i = 0; i < name.Length; i++)
            BinaryPrimitives.WriteUInt16LittleEndian(units.AsSpan(i * sizeof(char)), name[i]);
        return Convert.ToHexStringLower(SHA256.HashData(units));
    }
}
