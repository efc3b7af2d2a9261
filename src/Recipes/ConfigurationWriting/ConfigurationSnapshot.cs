using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>Represents the keys that a configuration source would read from a set of znodes.</summary>
/// <remarks>
/// Of the source, only <c>Root</c>, <c>Layout</c>, <c>ApplicationName</c>, <c>Profiles</c> and <c>Validate</c> are used. To check an edit
/// before you save it, call <see cref="From"/> with the edited znodes and compare the two snapshots.
/// </remarks>
public sealed class ConfigurationSnapshot
{
    /// <summary>
    /// The name of an optional child of each root. In the layouts with one znode per key, it contains a JSON object with the keys that
    /// cannot have their own znode, such as a key that contains a slash or has a <see langword="null"/> value. It also names the lists that
    /// were stored whole.
    /// </summary>
    public const string ExtraKeysName = ConfigurationKeys.ExtraKeysName;

    private readonly ConfigurationKeys _keys;

    private ConfigurationSnapshot(CoordinationConfigurationSource source, ZnodePath[] roots, IEnumerable<Znode> znodes)
    {
        List<string> warnings = [];
        Roots = roots;
        Znodes = [.. znodes.Where(znode => Array.Exists(roots, znode.Path.IsAtOrBelow) && !RolloutPaths.IsReserved(znode.Path))
            .OrderBy(static znode => znode.Path)];
        _keys = new(roots, source.Layout, warnings.Add);
        _keys.Apply(new(Znodes.ToDictionary(static znode => znode.Path, static znode => (Znode?)znode), IsComplete: true));
        Warnings = warnings;
        Error = (_keys.Error ?? source.ValidationError(_keys.Values))?.Message;
    }

    /// <summary>Gets the roots of the subtrees that the source reads. A later one overrides an earlier one.</summary>
    public IReadOnlyList<ZnodePath> Roots { get; }

    /// <summary>Gets the znodes at and under <see cref="Roots"/>, sorted by path.</summary>
    public IReadOnlyList<Znode> Znodes { get; }

    /// <summary>Gets the keys and their values, in no particular order. Keys are case-insensitive.</summary>
    public IReadOnlyDictionary<string, string?> Values => _keys.Values.Keys;

    /// <summary>Gets descriptions of data that the provider ignores or repairs. They contain no values.</summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>
    /// Gets the reason why the provider rejects these znodes and keeps its previous values, or <see langword="null"/> if it accepts them.
    /// </summary>
    public string? Error { get; }

    /// <summary>The keys, and which lists were stored whole.</summary>
    internal ConfigurationValues Content => _keys.Values;

    /// <summary>Computes the keys of the given znodes, without contacting a server.</summary>
    /// <param name="source">The source whose root and layout apply.</param>
    /// <param name="znodes">The znodes, including the root, each at most once. Those outside the source's subtrees are ignored.</param>
    /// <returns>The snapshot.</returns>
    /// <exception cref="InvalidOperationException">The source's root, application name or profiles do not form valid paths.</exception>
    public static ConfigurationSnapshot From(CoordinationConfigurationSource source, IEnumerable<Znode> znodes)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentNullException.ThrowIfNull(znodes);
        return new(source, ConfigurationRoots.PathsOf(source), znodes);
    }

    /// <summary>Reads the source's znodes as they were at one moment.</summary>
    /// <param name="client">The client.</param>
    /// <param name="source">The source whose root and layout apply.</param>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>The snapshot. It has no znodes if the root does not exist.</returns>
    /// <exception cref="InvalidOperationException">The source's root, application name or profiles do not form valid paths.</exception>
    /// <exception cref="InvalidDataException">The subtree exceeds the limit on the number of znodes.</exception>
    /// <exception cref="TimeoutException">The znodes change faster than they can be read.</exception>
    public static async Task<ConfigurationSnapshot> ReadAsync(
        ICoordinationClient client, CoordinationConfigurationSource source, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(source);
        ZnodePath[] roots = ConfigurationRoots.PathsOf(source);
        await LeaveContext.Now();
        return new(source, roots, (await SubtreeSnapshot.ReadAsync(client, roots, cancellationToken)).Znodes);
    }

    /// <summary>Finds the znodes that supply a key.</summary>
    /// <param name="key">The key.</param>
    /// <returns>Their paths. The last one supplies the value and overrides the others. The list is empty if the key is not set.</returns>
    public IReadOnlyList<ZnodePath> GetPaths(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return _keys.PathsOf(key);
    }

    /// <summary>Finds the key that the data of a znode supplies, whether or not the znode exists.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <returns>The key, or <see langword="null"/> if the source ignores the znode or reads it as a JSON document.</returns>
    public string? GetKey(ZnodePath path) => _keys.KeyOf(path);

    /// <summary>Returns the keys of a JSON document, or null and an error that starts with <paramref name="name"/>.</summary>
    internal static ConfigurationValues? TryParse(string json, string name, out string? error)
    {
        var source = new CoordinationConfigurationSource { Layout = ConfigurationLayout.JsonDocument };
        ConfigurationSnapshot parsed = From(source, [new(source.Root, Encoding.UTF8.GetBytes(json), Stat: default)]);
        error = parsed.Error?.Replace($"The data of {source.Root}", name, StringComparison.Ordinal)
            .Replace($"The JSON in {source.Root}", name, StringComparison.Ordinal);
        return error is null ? parsed.Content : null;
    }
}
