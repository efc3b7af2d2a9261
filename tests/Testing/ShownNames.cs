using System.Text.RegularExpressions;

namespace Coordination.Testing;

/// <summary>
/// The names that a Markdown text shows as code, and its numbers of log events and exit codes. Other prose does not count, because
/// many names are ordinary words.
/// </summary>
public sealed partial class ShownNames(string markdown)
{
    private readonly string _code = string.Join('\n', Code.Matches(markdown).Select(static match => match.Value));

    private readonly HashSet<string> _numbers =
        [.. Numbers.Matches(markdown).SelectMany(static match => match.Groups["number"].Captures).Select(static number => number.Value)];

    /// <summary>Reads this checkout's user docs: the README and docs/, without internals/ and decisions/.</summary>
    public static ShownNames InUserDocs() => new(string.Join('\n',
        Directory.EnumerateFiles(RepositoryRoot.Combine("docs"), "*.md", SearchOption.AllDirectories)
            .Where(static page => Path.GetFileName(Path.GetDirectoryName(page)) is not ("internals" or "decisions"))
            .Append(RepositoryRoot.Combine("README.md"))
            .Select(File.ReadAllText)));

    /// <summary>Reads the changelog's upgrade steps since the latest release.</summary>
    public static ShownNames InUpgradeSteps() => InUpgradeSteps(File.ReadAllText(RepositoryRoot.Combine("CHANGELOG.md")), ReleasedFiles.Latest);

    /// <summary>Reads the sections "Before you upgrade" of the versions after a release.</summary>
    public static ShownNames InUpgradeSteps(string changelog, string release)
    {
        string text = changelog.ReplaceLineEndings("\n");
        int end = text.IndexOf($"\n## {release}\n", StringComparison.Ordinal);
        if (end < 0)
            throw new InvalidDataException($"The changelog has no heading '## {release}'.");
        return new(string.Join('\n',
            text[..end].Split(["\n## ", "\n### "], StringSplitOptions.None)
                .Where(static section => section.StartsWith("Before you upgrade", StringComparison.Ordinal))));
    }

    /// <summary>Whether the text shows this whole name. <c>--wait</c> is not part of <c>--wait-for</c>.</summary>
    public bool Contains(string name)
    {
        if (name.All(char.IsAsciiDigit))
            return _numbers.Contains(name);

        // Code begins and ends with a backtick, so a match has a character on each side.
        for (int at = _code.IndexOf(name, StringComparison.Ordinal); at >= 0; at = _code.IndexOf(name, at + 1, StringComparison.Ordinal))
        {
            if (!IsInName(_code[at - 1]) && !IsInName(_code[at + name.Length]))
                return true;
        }

        return false;

        static bool IsInName(char c) => char.IsAsciiLetterOrDigit(c) || c == '-';
    }

    [GeneratedRegex(@"```.*?```|`[^`\n]*`", RegexOptions.Singleline, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Code { get; }

    /// <summary>A table row that starts with a number, or a phrase such as "warnings 3018 and 3019".</summary>
    [GeneratedRegex(
        @"^\| (?<number>\d+) \||\b(event|warning|error|code)s?(,?\s+((and|or)\s+)?`?(?<number>\d+)`?)+",
        RegexOptions.Multiline | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Numbers { get; }
}
