using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Server.Tests.Storage;

/// <summary>The result of opening a directory: the snapshot's zxid and all later entries, or the exception.</summary>
internal sealed record Outcome(Zxid Snapshot, IReadOnlyList<(Zxid Zxid, byte[] Entry)> Entries, IReadOnlyList<string> Notes, StorageException? Error)
{
    public long Last => Entries.Count > 0 ? Entries[^1].Zxid.Value : Snapshot.Value;

    /// <summary>Opens a directory on a simulated disk.</summary>
    public static Outcome Of(SimulatedDisk disk)
    {
        try
        {
            using StorageEngine engine = StorageEngine.Open(disk, new StorageOptions { DataDirectory = Golden.Directory });
            if (engine.Recovery.Snapshot is not { } snapshot)
                return new Outcome(new Zxid(-1), [], engine.Recovery.Notes, null);

            List<(Zxid, byte[])> entries = [];
            engine.Recovery.Replay((zxid, entry) => entries.Add((zxid, entry.ToArray())));
            return new Outcome(snapshot.Last, entries, engine.Recovery.Notes, null);
        }
        catch (StorageException rejection)
        {
            return new Outcome(new Zxid(-1), [], [], rejection);
        }
    }

    /// <summary>Whether this is <paramref name="whole"/> without its last <paramref name="count"/> entries.</summary>
    public bool IsWithoutLast(int count, Outcome whole) =>
        Error is null && Snapshot == whole.Snapshot && Entries.Count == whole.Entries.Count - count
        && Entries.Zip(whole.Entries).All(pair => pair.First.Zxid == pair.Second.Zxid && pair.First.Entry.AsSpan().SequenceEqual(pair.Second.Entry));
}

/// <summary>Loads data directories recorded from Apache onto a simulated disk.</summary>
internal static class Golden
{
    public const string Directory = "/golden";

    public static string Source(string name) => Path.Combine(AppContext.BaseDirectory, "Storage", "Golden", name);

    public static SimulatedDisk Load(string name) => SimulatedDisk.From(Source(name), Directory);

    public static string File(string name) => Path.Combine(Directory, "version-2", name);

    /// <summary>The offset of each record in a log, followed by the offset where the data ends.</summary>
    public static List<int> Records(byte[] log)
    {
        List<int> offsets = [FileHeader.Length];
        while (offsets[^1] + LogRecord.PrefixLength <= log.Length && LogRecord.ReadPrefix(log.AsSpan(offsets[^1])).Length is > 0 and int length)
            offsets.Add(offsets[^1] + length + LogRecord.Overhead);
        return offsets;
    }
}
