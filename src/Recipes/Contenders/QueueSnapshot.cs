namespace Coordination.Recipes;

internal readonly record struct QueueEntry(string Name, int Sequence, ContenderKind Kind);

/// <summary>A contender's position in its queue.</summary>
/// <param name="IsPresent">Whether it is in the queue at all.</param>
/// <param name="Ahead">The number of earlier contenders that block it.</param>
/// <param name="Nearest">The name of the nearest blocker, or null if there is none.</param>
internal readonly record struct ContenderPlace(bool IsPresent, int Ahead, string? Nearest);

/// <summary>The contenders among a parent's children at one moment.</summary>
internal sealed class QueueSnapshot
{
    private readonly QueueRules _rules;
    private readonly List<QueueEntry> _entries;
    private readonly List<string>? _foreign;

    public QueueSnapshot(IReadOnlyList<string> names, QueueRules rules)
    {
        _rules = rules;
        ChildCount = names.Count;
        _entries = new(names.Count);
        foreach (string name in names)
        {
            if (rules.Read(name, out bool isForeign) is { } entry)
                _entries.Add(entry);
            if (isForeign)
                (_foreign ??= []).Add(name);
        }
    }

    public int ChildCount { get; }

    public IEnumerable<string> Names => _entries.Select(static entry => entry.Name);

    public IReadOnlyList<QueueEntry> Entries => _entries;

    /// <summary>The children that are not part of the recipe, including contenders of other namings; null if there are none.</summary>
    public IReadOnlyList<string>? Foreign => _foreign;

    /// <summary>The name of the first contender in queue order, or null if the queue is empty.</summary>
    public string? First
    {
        get
        {
            if (_entries.Count == 0)
                return null;

            QueueEntry first = _entries[0];
            foreach (QueueEntry entry in _entries)
            {
                int distance = ContenderName.Distance(entry.Sequence, first.Sequence);
                if (distance < 0 || (distance == 0 && string.CompareOrdinal(entry.Name, first.Name) < 0))
                    first = entry;
            }

            return first.Name;
        }
    }

    /// <summary>
    /// Finds a contender's position. A znode with the same sequence number does not count as ahead: a writer that downgrades to a reader
    /// briefly has two such znodes.
    /// </summary>
    public ContenderPlace Find(ReadOnlySpan<char> name, int sequence, ContenderKind kind)
    {
        bool present = false;
        int ahead = 0;
        string? predecessor = null;
        int nearest = int.MinValue;
        foreach (QueueEntry entry in _entries)
        {
            if (name.SequenceEqual(entry.Name))
            {
                present = true;
                continue;
            }

            int distance = ContenderName.Distance(entry.Sequence, sequence);
            if (distance >= 0 || !kind.BlockedBy.AsSpan().Contains(entry.Kind.BaseName))
                continue;
            ahead++;
            if (distance >= nearest)
                (predecessor, nearest) = (entry.Name, distance);
        }

        return new(present, ahead, predecessor);
    }

    /// <summary>Whether a contender is a holder, judged only by its position in this snapshot.</summary>
    public bool Holds(in QueueEntry entry) => Find(entry.Name, entry.Sequence, entry.Kind).Ahead < _rules.Places;

    /// <summary>
    /// Returns the contenders in queue order. They are sorted by their distance from one fixed entry, because pairwise serial-number
    /// comparison is not a total order.
    /// </summary>
    public IEnumerable<QueueEntry> InOrder()
    {
        if (_entries.Count == 0)
            return [];

        int reference = _entries[0].Sequence;
        return _entries
            .OrderBy(entry => ContenderName.Distance(entry.Sequence, reference))
            .ThenBy(static entry => entry.Name, StringComparer.Ordinal);
    }
}
