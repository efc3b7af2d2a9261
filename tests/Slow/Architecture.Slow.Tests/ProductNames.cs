using System.Text.RegularExpressions;

namespace Coordination.Architecture.Tests;

/// <summary>Finds the names that a checkout offers to users. It reads only text, so it works for a release as for the current code.</summary>
internal static partial class ProductNames
{
    /// <param name="root">The checkout.</param>
    /// <param name="listsMembersOf">Selects the types whose members count. Extension methods always do.</param>
    public static HashSet<string> In(string root, Predicate<string> listsMembersOf)
    {
        IEnumerable<string> Texts(string folder, string pattern) =>
            Repository.FilesIn(root, pattern, folder).Select(file => File.ReadAllText(Path.Combine(root, file)));

        return
        [
            .. Texts("tests/Architecture.Tests/PublicApi", "*.txt").SelectMany(listing => InApi(listing, listsMembersOf)),
            .. Texts("src", "*.cs").SelectMany(InSource),
            .. Texts("docs/reference", "log-events.md").SelectMany(static page => Find(LogEvent, page)),
            .. Texts("deploy/helm/coordination", "values.yaml").SelectMany(static values => Find(ChartValue, values)),
        ];
    }

    /// <summary>Returns the types of a listing, and each member both alone and after its type, as in <c>ZnodePath.Root</c>.</summary>
    public static IEnumerable<string> InApi(string listing, Predicate<string> listsMembersOf)
    {
        string type = "";
        foreach (string line in listing.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (line[0] != ' ')
            {
                yield return type = line.Split([" : ", "<", "("], StringSplitOptions.None)[0].Split('.')[^1];
            }
            else if ((listsMembersOf(type) || line.Contains("(this ", StringComparison.Ordinal)) && Find(Member, line).FirstOrDefault() is { } member)
            {
                yield return member;
                yield return $"{type}.{member}";
            }
        }
    }

    /// <summary>Returns the flags, variables, settings and metrics that a source file spells out.</summary>
    public static IEnumerable<string> InSource(string code) => Find(Literal, code);

    private static IEnumerable<string> Find(Regex pattern, string text) => pattern.Matches(text).Select(static match => match.Groups["name"].Value);

    [GeneratedRegex(@"(?<name>\b[A-Z]\w*)((<[\w, ]+>)?\(| \{| =|$)", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Member { get; }

    [GeneratedRegex(@"""(?<name>(--|COORDINATION_|coordination\.|zk_)[\w.-]*[A-Za-z0-9])""", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Literal { get; }

    [GeneratedRegex(@"^\| (?<name>\d+) \|", RegexOptions.Multiline | RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex LogEvent { get; }

    [GeneratedRegex(@"^ *(?<name>\w+):", RegexOptions.Multiline | RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex ChartValue { get; }
}
