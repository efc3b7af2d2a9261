using System.Globalization;
using System.Text;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// A lock that a waiter's caller holds. The waiter lists them in the last word of its data, as in <c>_c_holds=/locks/a@12,/locks/b@15</c>, or
/// as the last field <c>;holds=</c> of a marker.
/// </summary>
/// <param name="Path">The lock's path, under the waiter's chroot.</param>
/// <param name="Token">The zxid that created the holder's znode. It identifies the holder under any chroot.</param>
internal readonly record struct HeldLock(ZnodePath Path, long Token)
{
    /// <summary>The most locks that a list names.</summary>
    public const int MaxCount = 8;

    private const string Word = "_c_holds=";
    private const string Field = ";holds=";
    private const int MaxListLength = 700;

    /// <summary>Lists the locks, newest first, without those that do not fit. Returns null if the list is empty.</summary>
    public static string? Format(HeldLock[] holds)
    {
        StringBuilder? list = null;
        for (int i = holds.Length - 1; i >= 0; i--)
        {
            (ZnodePath path, long token) = holds[i];
            string entry = Invariant($"{Uri.EscapeDataString(path.Value).Replace("%2F", "/", StringComparison.Ordinal)}@{token}");
            if ((list?.Length ?? 0) + entry.Length < MaxListLength)
                list = (list?.Append(',') ?? new()).Append(entry);
        }

        return list?.ToString();
    }

    /// <summary>Appends a list to a contender's data. After a marker, it continues that word, because a reader ignores only one.</summary>
    public static string AddTo(string data, string list) =>
        ContenderName.IsProtected(data[(data.LastIndexOf(' ') + 1)..]) ? data + Field + list : $"{data} {Word}{list}";

    /// <summary>Undoes <see cref="AddTo"/>.</summary>
    public static string RemoveFrom(string data) => ListIn(data) is null
        ? data
        : data[..Math.Max(data.LastIndexOf(Field, StringComparison.Ordinal), data.LastIndexOf(' '))];

    /// <summary>Returns the list in a contender's data, or null if it has none.</summary>
    public static string? ListIn(string data)
    {
        string word = data[(data.LastIndexOf(' ') + 1)..];
        if (!ContenderName.IsProtected(word))
            return null;
        ReadOnlySpan<char> list = WorkMarker.ValueAfter(word, word.StartsWith(Word, StringComparison.Ordinal) ? Word : Field);
        return list.Length is > 0 and <= MaxListLength ? list.ToString() : null;
    }

    /// <summary>Parses a list, and skips the entries that are not valid.</summary>
    public static IEnumerable<HeldLock> Parse(string? list)
    {
        foreach (string entry in (list?.Split(',') ?? []).Take(MaxCount))
        {
            if (entry.Split('@') is not [var escaped, var digits])
                continue;
            string path = Uri.UnescapeDataString(escaped);
            if (ZnodePath.Violation(path) is null && long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out long token))
                yield return new(path, token);
        }
    }
}
