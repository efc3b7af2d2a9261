namespace Coordination.Server.Slabs;

/// <summary>
/// Hash functions for a <see cref="SlabIndex{T}"/>. Text is hashed with a random per-process key, so that clients cannot choose colliding
/// names. Hashes, and any order derived from them, must therefore never leave the process.
/// </summary>
internal static class SlabHash
{
    public static uint Of(ReadOnlySpan<char> text) => (uint)string.GetHashCode(text, StringComparison.Ordinal);

    /// <summary>Hashes a number together with a string, such as a parent's slot and a child's name.</summary>
    public static uint Of(int number, ReadOnlySpan<char> text) => Combine(number, Of(text));

    /// <summary>Hashes a number together with the precomputed hash of a string.</summary>
    public static uint Combine(int number, uint textHash) => Mix(textHash ^ ((uint)number * 0x9E3779B1));

    public static uint Of(int left, int right) => Mix(((uint)left * 0x9E3779B1) ^ ((uint)right * 0x85EBCA77));

    /// <summary>Mixes the bits so that each input bit affects all output bits. Distinct inputs give distinct results.</summary>
    private static uint Mix(uint value)
    {
        value ^= value >> 16;
        value *= 0x85EBCA6B;
        value ^= value >> 13;
        value *= 0xC2B2AE35;
        return value ^ (value >> 16);
    }
}
