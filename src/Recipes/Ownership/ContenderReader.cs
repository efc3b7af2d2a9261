using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Distinguishes contenders (a lock's holders and waiters) from nested locks, whose paths are under the lock's path. For example, the lock
/// <c>file/block-0000000000</c> is named like a contender of the lock <c>file</c>, but it is not ephemeral. An instance remembers the
/// nested locks that it finds, so create a new one for each operation.
/// </summary>
internal sealed class ContenderReader(ICoordinationClient client, ZnodePath path, QueueRules rules)
{
    private HashSet<string>? _nested;

    public bool FoundNested => _nested is not null;

    /// <summary>Parses the children, without those that are known to be nested locks.</summary>
    public QueueSnapshot Read(IReadOnlyList<string> names) =>
        new(_nested is { } nested ? [.. names.Where(name => !nested.Contains(name))] : names, rules);

    /// <summary>Lists the children and checks every one that is named like a contender.</summary>
    public async Task<QueueSnapshot> ListAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<string> names = await client.NamesAsync(path, cancellationToken);
        await CheckAsync([.. Read(names).Names], cancellationToken);
        return Read(names);
    }

    /// <summary>Reads the stats of children, and remembers which of them are nested locks.</summary>
    /// <returns>Whether all of them are contenders and still exist.</returns>
    public async Task<bool> CheckAsync(IReadOnlyList<string> names, CancellationToken cancellationToken)
    {
        bool?[] results = names.Count == 1
            ? [await IsContenderAsync(names[0], cancellationToken)]
            : await Task.WhenAll(names.Select(name => IsContenderAsync(name, cancellationToken)));
        for (int i = 0; i < names.Count; i++)
        {
            if (results[i] == false)
                (_nested ??= new(StringComparer.Ordinal)).Add(names[i]);
        }

        return Array.TrueForAll(results, static result => result == true);
    }

    /// <summary>
    /// Whether a child that is named like a contender really is one. It must be ephemeral, or else have a kazoo name of the chosen
    /// naming and never have had children, because kazoo can optionally use persistent znodes as contenders.
    /// </summary>
    public bool IsContender(string name, in ZnodeStat stat) => stat.EphemeralOwner != 0 || (stat.Cversion == 0 && IsKazooName(name));

    private bool IsKazooName(string name) => rules.Kinds.Any(kind =>
        ContenderName.TryGetSequence(name, kind.BaseName, out _) && ContenderName.IsKazooPrefix(ContenderName.PrefixOf(name, kind.BaseName)));

    /// <returns>Null if the znode is gone.</returns>
    private async Task<bool?> IsContenderAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return await client.ExistsAsync(path / name, cancellationToken) is { } stat ? IsContender(name, stat) : null;
        }
        catch (AccessDeniedException)
        {
            // Assume that the znode is a contender, because ignoring a real one would let two clients hold the lock.
            return true;
        }
    }
}
