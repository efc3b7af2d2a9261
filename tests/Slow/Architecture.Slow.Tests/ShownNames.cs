using System.Text.RegularExpressions;

namespace Coordination.Architecture.Tests;

/// <summary>
/// The names that a Markdown text shows as code, and its numbers of log events. Other prose does not count, because
/// many names are ordinary words.
/// </summary>
internal sealed partial class ShownNames(string markdown)
{
    private readonly string _code = string.Join('\n', Code.Matches(markdown).Select(static match => match.Value));

    private readonly HashSet<string> _numbers =
        [.. Numbers.Matches(markdown).SelectMany(static match => match.Groups["number"].Captures).Select(static number => number.Value)];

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
        @"^\| (?<number>\d+) \||\b(event|warning|error)s?(,?\s+((and|or)\s+)?`?(?<number>\d+)`?)+",
        RegexOptions.Multiline | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Numbers { get; }
}
