using System.Text;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// A <see cref="GetChildren2Response"/> that reuses the strings of earlier listings. Each caller of a read lock or a semaphore lists all
/// of its holders, so nearly the same names arrive again and again.
/// </summary>
internal readonly struct Listing(string[] names, ZnodeStat stat) : IJuteRecord<Listing>
{
    // A shorter listing saves too little, and a longer one would evict its own names.
    private const int MinCount = 8;
    private const int MaxCount = Slots / 4;
    private const int Slots = 4096;

    // Keeps the remembered names under 1 MB.
    private const int MaxNameLength = 80;

    // All clients share this without a lock. A slot is only a guess, which is compared with the received bytes.
    private static readonly string?[] Recent = new string?[Slots];

    public static Listing Read(ref JuteReader reader)
    {
        int count = reader.ReadCount(sizeof(int));
        string[] names = count > 0 ? new string[count] : [];
        for (int i = 0; i < names.Length; i++)
            names[i] = count is >= MinCount and <= MaxCount ? Reuse(reader.ReadStringSpanNotNull()) : reader.ReadStringNotNull();
        return new(names, ZnodeStat.Read(ref reader));
    }

    public void Write(ref JuteWriter writer) => new GetChildren2Response(names, stat).Write(ref writer);

    /// <summary>Sorts the names in place. The caller does this, so that it does not delay the I/O thread.</summary>
    public ZnodeChildren ToChildren(ZnodePath path)
    {
        Array.Sort(names, string.CompareOrdinal);
        return new(path, names, stat);
    }

    private static string Reuse(ReadOnlySpan<byte> name)
    {
        if (name.Length is < sizeof(long) or > MaxNameLength)
            return JuteReader.TextOf(name);

        // A contender's name starts with a UUID and ends with a sequence number.
        uint slot = (uint)HashCode.Combine(BitConverter.ToInt64(name), BitConverter.ToInt32(name[^sizeof(int)..])) % Slots;
        return Recent[slot] is { } known && Ascii.Equals(name, known) ? known : Recent[slot] = JuteReader.TextOf(name);
    }
}
