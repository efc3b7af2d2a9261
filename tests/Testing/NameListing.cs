namespace Coordination.Testing;

/// <summary>Compares the listings of a release's names and JSON fields, which have one item per line. See tests/Releases/README.md.</summary>
public static class NameListing
{
    /// <summary>Returns the items that the docs show. A flag counts only if they also show its command.</summary>
    public static IEnumerable<string> Documented(IEnumerable<string> items, ShownNames docs)
    {
        // The last part of a name is enough, because tables list subcommands without their group, and YAML nests its keys.
        ILookup<bool, string> byShown = items.ToLookup(item => NamesOf(item).Any(name => docs.Contains(name.Split(' ', '.')[^1])));
        return WithoutPartsOf([.. byShown[false]], byShown[true]);
    }

    /// <summary>Describes the released items that are gone without an upgrade step. The step for a command covers its flags.</summary>
    public static IEnumerable<string> Breaks(IEnumerable<string> released, IEnumerable<string> current, ShownNames upgradeSteps)
    {
        HashSet<string> missing = [.. released.Except(current)];
        return from item in WithoutPartsOf(missing, missing)
               where !NamesOf(item).Any(upgradeSteps.Contains)
               select $"{item}: removed. {Remedy(NamesOf(item)[0])}";
    }

    public static string Remedy(string name) => $"Restore it, or name `{name}` under \"Before you upgrade\" in CHANGELOG.md.";

    /// <summary>The line of a flag or a subcommand is its command's line and one more word. So is that of a log event's property.</summary>
    private static IEnumerable<string> WithoutPartsOf(HashSet<string> wholes, IEnumerable<string> items) =>
        items.Where(item => !wholes.Contains(item[..item.LastIndexOf(' ')]));

    /// <summary>Returns the names by which a text can refer to an item.</summary>
    private static string[] NamesOf(string item) => item.Split(' ') switch
    {
        ["setting", var key, "or", var variable] => [key, variable],
        ["log", "event", _, var id, var name, ..] => [id, name],
        ["command", _, .. var words] when words is [.., not ['-', ..]] => [string.Join(' ', words)],
        ["route", _, var path] => [path, Path.GetFileName(path)],
        [.., ['$', ..] field, _] => [field.Split('.')[^1].TrimEnd('[', ']')],
        var words => [words[^1]],
    };
}
