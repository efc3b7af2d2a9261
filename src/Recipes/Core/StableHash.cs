namespace Coordination.Recipes;

/// <summary>A non-cryptographic hash that is the same in every process, unlike <see cref="string.GetHashCode()"/>.</summary>
internal static class StableHash
{
    private const ulong Offset = 0xcbf29ce484222325;
    private const ulong Prime = 0x100000001b3;

    /// <summary>Computes FNV-1a over the UTF-16 code units, then applies <see cref="Mix"/>.</summary>
    public static ulong Of(string text)
    {
        ulong hash = Offset;
        foreach (char unit in text)
            hash = (hash ^ unit) * Prime;
        return Mix(hash);
    }

    /// <summary>The finalizer of MurmurHash3: a one-to-one mapping in which every input bit affects every output bit.</summary>
    public static ulong Mix(ulong value)
    {
        value = (value ^ (value >> 33)) * 0xff51afd7ed558ccd;
        value = (value ^ (value >> 33)) * 0xc4ceb9fe1a85ec53;
        return value ^ (value >> 33);
    }
}
