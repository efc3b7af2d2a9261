using System.Globalization;

namespace Coordination.Caching;

/// <summary>Maps cache keys and tags to a fixed set of znodes (buckets). All instances must agree, so never change the mapping.</summary>
internal static class Buckets
{
    /// <summary>The bucket that invalidates every cache entry. The tag <c>*</c> maps to it.</summary>
    public const int All = 2 * PerKind;

    /// <summary>Keys and tags have separate buckets, so that removing one key never removes all entries of a tag.</summary>
    private const int PerKind = 1024;

    public static int OfKey(ulong hash) => (int)(hash % PerKind);

    public static int OfTag(ulong hash) => PerKind + (int)(hash % PerKind);

    public static string NameOf(int bucket) => bucket switch
    {
        All => "all",
        < PerKind => Invariant($"key-{bucket}"),
        _ => Invariant($"tag-{bucket - PerKind}"),
    };

    /// <summary>Returns the bucket number for a znode name, or null if the name is not that of a bucket.</summary>
    public static int? Parse(string name)
    {
        if (name == NameOf(All))
            return All;
        if (name.Length < 5 || !int.TryParse(name.AsSpan(4), NumberStyles.None, CultureInfo.InvariantCulture, out int number) || number >= PerKind)
            return null;
        return name == NameOf(number) ? number : name == NameOf(PerKind + number) ? PerKind + number : null;
    }

    /// <summary>FNV-1a over UTF-16 code units, folded so that the low bits depend on the high ones.</summary>
    public static ulong Hash(string text)
    {
        ulong hash = 14695981039346656037;
        foreach (char unit in text)
            hash = (hash ^ unit) * 1099511628211;
        return hash ^ (hash >> 32);
    }
}
