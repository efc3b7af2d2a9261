using System.Numerics;
using System.Runtime.InteropServices;
using Coordination.Protocol;

namespace Coordination.Simulation.Rules;

/// <summary>The zxid and content hash of a log entry.</summary>
internal readonly record struct ShadowEntry(Zxid Zxid, ulong Hash);

/// <summary>
/// An independent record of the entries that a server has submitted to its log, and of how many are durable. The invariant checks use it
/// instead of trusting the server. Entries that a snapshot covers are not stored; only the snapshot's zxid is.
/// </summary>
internal sealed class ShadowLog
{
    private readonly List<ShadowEntry> _entries = [];

    /// <summary>The zxid of the snapshot that precedes the entries.</summary>
    public Zxid Base { get; private set; }

    public int DurableCount { get; private set; }

    /// <summary>The zxid to which the log is being truncated; null if no truncation is in progress.</summary>
    public Zxid? Cutting { get; set; }

    /// <summary>The zxid of the snapshot that is being installed; null if there is none.</summary>
    public Zxid? Installing { get; private set; }

    private (Zxid Base, List<ShadowEntry> Entries) Installed { get; set; }

    /// <summary>The entries after <see cref="Base"/>.</summary>
    public IReadOnlyList<ShadowEntry> Entries => _entries;

    /// <summary>The zxid of the last entry submitted to the disk.</summary>
    public Zxid Last => _entries.Count > 0 ? _entries[^1].Zxid : Base;

    /// <summary>The zxid of the last durable entry.</summary>
    public Zxid Durable => DurableCount > 0 ? _entries[DurableCount - 1].Zxid : Base;

    /// <summary>Copies the log to accompany a copy of the disk. All entries of the copy count as durable.</summary>
    public ShadowLog Copy()
    {
        ShadowLog copy = new() { Base = Base, DurableCount = _entries.Count };
        copy._entries.AddRange(_entries);
        return copy;
    }

    public static ulong HashOf(ReadOnlySpan<byte> bytes)
    {
        ulong hash = (ulong)bytes.Length * 0x9E3779B97F4A7C15;
        while (bytes.Length >= sizeof(ulong))
        {
            hash = (BitOperations.RotateLeft(hash, 29) ^ MemoryMarshal.Read<ulong>(bytes)) * 0xBF58476D1CE4E5B9;
            bytes = bytes[sizeof(ulong)..];
        }

        foreach (byte value in bytes)
            hash = (BitOperations.RotateLeft(hash, 7) ^ value) * 0x94D049BB133111EB;
        return hash ^ (hash >> 32);
    }

    public void Add(ShadowEntry entry) => _entries.Add(entry);

    public void Persist(Zxid zxid) => DurableCount = Math.Max(DurableCount, CountUpTo(zxid));

    /// <summary>The number of entries up to and including a zxid.</summary>
    public int CountUpTo(Zxid zxid)
    {
        int low = 0;
        int high = _entries.Count;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (_entries[middle].Zxid <= zxid)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    /// <summary>The zxid of the last entry before the given epoch.</summary>
    public Zxid LastBefore(int epoch)
    {
        int count = CountUpTo(Zxid.Create(epoch, 0));
        return count > 0 ? _entries[count - 1].Zxid : Base;
    }

    /// <summary>Whether an entry is durable. All entries that the snapshot covers count as durable.</summary>
    public bool IsDurable(Zxid zxid, ulong hash)
    {
        if (zxid <= Base)
            return true;
        int index = CountUpTo(zxid) - 1;
        return index >= 0 && index < DurableCount && _entries[index].Zxid == zxid && _entries[index].Hash == hash;
    }

    /// <summary>Whether the log contains a zxid and is durable up to it.</summary>
    public bool IsDurableUpTo(Zxid zxid)
    {
        if (zxid <= Base)
            return true;
        int index = CountUpTo(zxid) - 1;
        return index >= 0 && index < DurableCount && _entries[index].Zxid == zxid;
    }

    public void Truncate(Zxid last)
    {
        int count = CountUpTo(last);
        _entries.RemoveRange(count, _entries.Count - count);
        DurableCount = Math.Min(DurableCount, count);
        if (Base > last)
            Base = last;
    }

    /// <summary>Records that the server ignored its files at startup. Keeps the durable entries, which are still in those files.</summary>
    public void SetAside()
    {
        Truncate(Durable);
        Installing = Cutting = null;
    }

    /// <summary>Records that a snapshot installation has started.</summary>
    /// <param name="last">The zxid of the snapshot.</param>
    /// <param name="source">Another server's log that contains this zxid, if any. Its entries replace those of this log.</param>
    public void BeginInstallation(Zxid last, ShadowLog? source)
    {
        Installing = last;
        Installed = source is null ? (last, []) : (source.Base, source._entries[..source.CountUpTo(last)]);
    }

    /// <summary>Completes the installation, which replaces the whole log.</summary>
    public void Install()
    {
        _entries.Clear();
        _entries.AddRange(Installed.Entries);
        Base = Installed.Base;
        DurableCount = _entries.Count;
        Installing = Cutting = null;
    }

    /// <summary>
    /// Checks the history that a server has recovered: it must be a prefix of the submitted entries that includes all durable ones.
    /// </summary>
    /// <returns>A description of the violation, or null.</returns>
    public string? Resolve(Recovered found)
    {
        // The server finished installing a snapshot before it stopped. That snapshot replaces the whole log, including any later entries,
        // which the leader had not committed.
        if (Installing is { } installed && found.Snapshot == installed && found.Entries.Count == 0
            && (installed < Durable || !(installed == Base || Knows(installed))))
        {
            Install();
            return null;
        }

        if (found.Snapshot < Base || (found.Snapshot > Base && !Knows(found.Snapshot)))
            return $"a snapshot of {found.Snapshot} was never written; {this}";

        int next = CountUpTo(found.Snapshot);
        foreach (ShadowEntry entry in found.Entries)
        {
            if (next >= _entries.Count || _entries[next] != entry)
                return $"{entry.Zxid} was recovered where {(next < _entries.Count ? _entries[next].Zxid : "nothing")} was written; {this}";
            next++;
        }

        Zxid needed = Cutting is { } cut && cut < Durable ? cut : Durable;
        Zxid last = next > 0 ? _entries[next - 1].Zxid : Base;
        if (last < needed)
            return $"the log ends at {last}, but {needed} was durable; {this}";

        _entries.RemoveRange(next, _entries.Count - next);
        DurableCount = next;
        Installing = Cutting = null;
        return null;
    }

    public override string ToString() => $"{Base}+{_entries.Count} to {Last}, durable to {Durable}";

    /// <summary>Whether the log contains an entry, durable or not.</summary>
    public bool Knows(Zxid zxid)
    {
        int index = CountUpTo(zxid) - 1;
        return index >= 0 && _entries[index].Zxid == zxid;
    }

    /// <summary>The snapshot's zxid and the later log entries that a server has recovered.</summary>
    internal sealed record Recovered(Zxid Snapshot, List<ShadowEntry> Entries);
}
