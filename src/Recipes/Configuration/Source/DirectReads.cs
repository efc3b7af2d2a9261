using System.Collections.Concurrent;

namespace Coordination.Recipes;

/// <summary>
/// The keys and sections that were read outside the setup code of options. Any of them may be an input of a lazy value or a task in options.
/// </summary>
internal sealed class DirectReads
{
    // Keys can come from requests. Beyond this number, every change counts as read.
    private const int Limit = 10_000;

    private readonly ConcurrentDictionary<string, bool> _keys = new(StringComparer.OrdinalIgnoreCase);
    private readonly ConcurrentDictionary<string, bool> _sections = new(StringComparer.OrdinalIgnoreCase);
    private int _count;

    private bool IsFull => Volatile.Read(ref _count) >= Limit;

    public void AddKey(string key) => Add(_keys, key);

    public void AddSection(string section) => Add(_sections, section);

    public bool Reach(string path) => _keys.ContainsKey(path) || _sections.ContainsKey(path);

    /// <summary>Whether these reads have the same results in two sets of values.</summary>
    public bool Agree(ConfigurationValues x, ConfigurationValues y) => x == y || (!IsFull && KeyReads.Agree(_keys.Keys, _sections.Keys, x, y));

    private void Add(ConcurrentDictionary<string, bool> paths, string path)
    {
        if (!IsFull && !paths.ContainsKey(path) && paths.TryAdd(path, true))
            Interlocked.Increment(ref _count);
    }
}
