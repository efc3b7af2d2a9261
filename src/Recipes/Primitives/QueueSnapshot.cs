namespace Coordination.Recipes;

/// <summary>One contender's name, taken apart.</summary>
/// <param name="Name">The whole name.</param>
/// <param name="Sequence">Its number.</param>
/// <param name="Kind">Its kind.</param>
internal readonly record struct QueueEntry(string Name, int Sequence, ContenderKind Kind);

/// <summary>Where a contender stands.</summary>
/// <param name="IsPresent">Whether it is in the queue at all.</param>
/// <param name="Ahead">How many stand ahead that keep it waiting.</param>
/// <param name="Nearest">The last of these; null if there is none.</param>
internal readonly record struct ContenderPlace(bool IsPresent, int Ahead, string? Nearest);

/// <summary>The contenders among a parent's children at one moment.</summary>
internal sealed class QueueSnapshot
{
    private readonly QueueRules _rules;
    private readonly List<QueueEntry> _entries;
    private readonly List<string>? _foreign;

    /// <summary>Takes the names apart.</summary>
    /// <param name="names">The parent's children, in any order.</param>
    /// <param name="rules">What the queue goes by.</param>
    public QueueSnapshot(IReadOnlyList<string> names, QueueRules rules)
    {
        _rules = rules;
        _entries = new(names.Count);
        foreach (string name in names)
        {
            if (TryRead(name, rules, out QueueEntry entry))
                _entries.Add(entry);
            else
                (_foreign ??= []).Add(name);
        }
    }

    /// <summary>The names of the contenders, in any order.</summary>
    public IEnumerable<string> Names => _entries.Select(static entry => entry.Name);

    /// <summary>The contenders, in any order.</summary>
    public IReadOnlyList<QueueEntry> Entries => _entries;

    /// <summary>The children that are not named like contenders; null if there are none.</summary>
    public IReadOnlyList<string>? Foreign => _foreign;

    /// <summary>The first of <see cref="InOrder"/>; null if there is none.</summary>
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

    /// <summary>Finds a contender's place.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="sequence">Its number.</param>
    /// <param name="kind">Its kind.</param>
    /// <returns>The position. A contender with the same sequence number (a downgraded writer) does not count as ahead.</returns>
    public ContenderPlace Find(string name, int sequence, ContenderKind kind)
    {
        bool present = false;
        int ahead = 0;
        string? predecessor = null;
        int nearest = int.MinValue;
        foreach (QueueEntry entry in _entries)
        {
            if (string.Equals(entry.Name, name, StringComparison.Ordinal))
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

    /// <summary>Whether a contender holds, by the rules alone.</summary>
    /// <param name="entry">One of <see cref="InOrder"/>.</param>
    /// <returns>Whether it does.</returns>
    public bool Holds(in QueueEntry entry) => Find(entry.Name, entry.Sequence, entry.Kind).Ahead < _rules.Places;

    /// <summary>
    /// The contenders in order of their numbers. The distance from one fixed element is a total order whatever the numbers are, which a
    /// pairwise serial comparison is not.
    /// </summary>
    /// <returns>The first in the queue first.</returns>
    public IEnumerable<QueueEntry> InOrder()
    {
        if (_entries.Count == 0)
            return [];

        int reference = _entries[0].Sequence;
        return _entries
            .OrderBy(entry => ContenderName.Distance(entry.Sequence, reference))
            .ThenBy(static entry => entry.Name, StringComparer.Ordinal);
    }

    private static bool TryRead(string name, QueueRules rules, out QueueEntry entry)
    {
        for (int i = 0; i < rules.Kinds.Count; i++)
        {
            ContenderKind kind = rules.Kinds[i];
            if (ContenderName.TryGetSequence(name, kind.BaseName, out int sequence))
            {
                entry = new(name, sequence, kind);
                return true;
            }
        }

        entry = default;
        return false;
    }
}
