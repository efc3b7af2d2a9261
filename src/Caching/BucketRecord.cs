using System.Globalization;

namespace Coordination.Caching;

/// <summary>The latest change of one key or tag.</summary>
/// <param name="SetId">The ID of the value that <c>SetAsync</c> stored, or zero for a removal.</param>
internal readonly record struct Removal(ulong Hash, long Zxid, ulong SetId);

/// <summary>The data of a bucket znode: every removal after the zxid <paramref name="Floor"/>, oldest first.</summary>
/// <remarks>
/// It is stored as hexadecimal text: a line with the floor, and a line for each removal. A writer cannot know the zxid of its own write, so
/// zero stands for the znode's mzxid.
/// </remarks>
internal sealed record BucketRecord(long Floor, IReadOnlyList<Removal> Removals)
{
    public const int Capacity = 32;

    /// <summary>Parses a znode's data. Any other data, such as the empty data that 0.2.0 writes, removes the whole bucket.</summary>
    public static BucketRecord Parse(string data, long mzxid)
    {
        BucketRecord everything = new(mzxid, []);
        string[] lines = data.Split('\n');
        if (lines.Length < 2 || ParseHex(lines[0]) is not { } floor || floor >= (ulong)mzxid)
            return everything;

        List<Removal> removals = [];
        foreach (string line in lines.Skip(1))
        {
            if (Array.ConvertAll(line.Split(' '), ParseHex) is not [{ } hash, { } zxid, { } setId] || zxid >= (ulong)mzxid)
                return everything;
            removals.Add(new(hash, zxid == 0 ? mzxid : (long)zxid, setId));
        }

        return new((long)floor, removals);
    }

    /// <summary>Adds a removal. One write can add at most <see cref="Capacity"/>, because the floor must be the zxid of an earlier write.</summary>
    public BucketRecord Add(ulong hash, ulong setId)
    {
        Removal[] removals = [.. Removals.Where(removal => removal.Hash != hash), new(hash, 0, setId)];
        return removals.Length > Capacity ? new(removals[0].Zxid, removals[1..]) : new(Floor, removals);
    }

    public string Format() =>
        $"{Floor:x}" + string.Concat(Removals.Select(static removal => $"\n{removal.Hash:x} {removal.Zxid:x} {removal.SetId:x}"));

    private static ulong? ParseHex(string text) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong value) ? value : null;
}
