using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>The keys and sections that the setup code of an options instance has read. The empty path is the top level.</summary>
internal sealed class KeyReads
{
    public HashSet<string> Paths { get; } = new(StringComparer.OrdinalIgnoreCase);

    public string? Last { get; private set; }

    /// <summary>The sections whose children were listed.</summary>
    public HashSet<string> Listed { get; } = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The outermost paths. Use it only after the last read.</summary>
    public string[] Roots => field ??= Outermost(Paths);

    public static string ParentOf(string path) => ConfigurationPath.GetParentPath(path) ?? "";

    public static string Combine(string section, string name) => section.Length == 0 ? name : ConfigurationPath.Combine(section, name);

    /// <summary>Returns the paths of a set that have no ancestor in it.</summary>
    public static string[] Outermost(HashSet<string> paths) => [.. paths.Where(path => !AncestorsOf(path).Any(paths.Contains))];

    public static IEnumerable<string> AncestorsOf(string path)
    {
        while (path.Length > 0)
            yield return path = ParentOf(path);
    }

    public void Add(string path) => Paths.Add(Last = path);

    public bool Touch(ConfigurationValues values) => Array.Exists(Roots, values.Has);

    /// <summary>Whether a key was read. The absence of a key is seen by listing a section.</summary>
    public bool Saw(string key, ConfigurationValues values) => Paths.Contains(key) || (!values.Keys.ContainsKey(key) && AncestorsOf(key).Any(Listed.Contains));

    public bool Reach(string path) => Paths.Contains(path) || Roots.SelectMany(AncestorsOf).Contains(path, StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns the keys and listed children that these reads find in the earlier values, but not in the later ones.</summary>
    public IEnumerable<string> Removed(ConfigurationValues earlier, ConfigurationValues later) => Paths
        .Where(path => earlier.Keys.GetValueOrDefault(path) is not null && later.Keys.GetValueOrDefault(path) is null)
        .Concat(Listed.SelectMany(path => earlier.ChildrenOf(path.Length == 0 ? null : path).Select(name => Combine(path, name))).Where(path => !later.Has(path)));

    /// <summary>Whether these reads have the same results in two sets of values.</summary>
    public bool Agree(ConfigurationValues x, ConfigurationValues y) => x == y || Agree(Paths, Listed, x, y);

    public static bool Agree(IEnumerable<string> keys, IEnumerable<string> sections, ConfigurationValues x, ConfigurationValues y) =>
        !keys.Any(key => x.Differs(y, key)) && sections.Select(static path => path.Length == 0 ? null : path)
            .All(path => x.ChildrenOf(path).ToHashSet(StringComparer.OrdinalIgnoreCase).SetEquals(y.ChildrenOf(path)));
}
