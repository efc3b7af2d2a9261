using Coordination.Server.Consensus;

namespace Coordination.Server.Storage;

/// <summary>
/// The log entries and disk commands from one or more iterations of a member's event loop, in their original order. Consecutive entries
/// become durable together, even if they come from different iterations.
/// </summary>
internal sealed class DiskWork
{
    private readonly List<(DiskCommand Command, IReceivedSnapshot? Snapshot)> _commands = [];
    private readonly LogBatch _entries = new();
    private readonly LogBatch _part = new();

    public bool IsEmpty => _entries.Entries.Count == 0 && _commands.Count == 0;

    public int Bytes => _entries.Bytes.Length;

    public int Count => _entries.Entries.Count;

    /// <summary>The disk commands. Each command stores the number of log entries that precede it.</summary>
    public IReadOnlyList<(DiskCommand Command, IReceivedSnapshot? Snapshot)> Commands => _commands;

    /// <summary>
    /// Copies in one loop iteration's log entries and disk commands. Takes ownership of <c>received</c>, the snapshot for an install
    /// command.
    /// </summary>
    public void Add(LogBatch log, List<DiskCommand> commands, IReceivedSnapshot? received = null)
    {
        int before = _entries.Entries.Count;
        int shift = _entries.Bytes.Length;
        if (log.Entries.Count > 0)
        {
            log.Bytes.WrittenSpan.CopyTo(_entries.Bytes.GetSpan(log.Bytes.Length));
            _entries.Bytes.Advance(log.Bytes.Length);
            foreach (LogEntrySpan entry in log.Entries)
                _entries.Entries.Add(entry with { Offset = entry.Offset + shift });
        }

        foreach (DiskCommand command in commands)
        {
            bool isInstallation = command.Kind == DiskCommandKind.InstallSnapshot;
            if (isInstallation && received is null)
                throw new InvalidOperationException("There is no snapshot to install.");
            _commands.Add((command with { AfterEntries = command.AfterEntries + before }, isInstallation ? received : null));
        }
    }

    /// <summary>Returns the entries from index <c>from</c> up to, but excluding, <c>to</c>. Valid until the next call.</summary>
    public LogBatch Part(int from, int to)
    {
        if (from == 0 && to == _entries.Entries.Count)
            return _entries;

        _part.Clear();
        for (int i = from; i < to; i++)
            _part.Add(_entries.Entries[i].Zxid, _entries[i]);
        return _part;
    }

    public void Clear()
    {
        _entries.Clear();
        _part.Clear();
        _commands.Clear();
    }
}
