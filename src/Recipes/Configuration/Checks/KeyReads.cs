using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>The keys and sections that the setup code of an options instance has read. The empty path is the top level.</summary>
internal sealed class KeyReads
{
    public HashSet<string> Paths { get; } = new(StringComparer.OrdinalIgnoreCase);

    public string? Last { get; private set; }

    /// <summary>Whether the children of a section were listed.</summary>
    public bool HasListed { get; set; }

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

    public string[] Roots() => Outermost(Paths);
}
