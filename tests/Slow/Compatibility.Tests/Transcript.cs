using System.Globalization;
using System.Text.RegularExpressions;

namespace Coordination.Compatibility.Tests;

/// <summary>
/// Normalizes a ZooKeeper shell's output so that two servers can be compared. Zxids and session IDs are numbered in order of appearance.
/// Times, ports and the shell's own messages are removed. Watch events are asynchronous, so they are moved to the end. Events caused by
/// closing the client are removed, because the shell may exit before it prints them.
/// </summary>
internal static partial class Transcript
{
    private const int MaxMilliseconds = 10_000;

    public static string Normalize(string output, int port)
    {
        Dictionary<string, string> names = new(StringComparer.Ordinal);
        string text = output.ReplaceLineEndings("\n").Replace($":{port}", ":PORT", StringComparison.Ordinal);
        text = Noise().Replace(text, "");
        text = Times().Replace(text, "TIME");
        text = Identifiers().Replace(text, found => Name(names, found));
        MatchCollection events = Events().Matches(text);

        // The shell prints "WATCHER::" and the event separately, so another thread's output can come between them.
        text = Events().Replace(text, "").Replace("WATCHER::", "", StringComparison.Ordinal);
        text = BlankLines().Replace(text, "\n");
        IEnumerable<string> reported = events.Select(static found => found.Groups["event"].Value).Where(static line => !OwnEvent().IsMatch(line));
        return $"{text.Trim()}\n--- events\n{string.Join('\n', reported)}";
    }

    /// <summary>Replaces a nonzero zxid or session ID with a placeholder that is the same in every run.</summary>
    private static string Name(Dictionary<string, string> names, Match found)
    {
        string value = found.Groups["value"].Value;
        if (!names.TryGetValue(value, out string? name))
            names.Add(value, name = value is "0x0" or "0" ? value : string.Create(CultureInfo.InvariantCulture, $"ID{names.Count}"));
        return found.Groups["key"].Value + name;
    }

    [GeneratedRegex(
        "^(SLF4J|Connecting to|Welcome to|JLine|[0-9-]+ [0-9:,]+.*ZOO_[A-Z]+|ZooKeeper CLI version).*\n",
        RegexOptions.Multiline | RegexOptions.ExplicitCapture,
        MaxMilliseconds)]
    private static partial Regex Noise();

    [GeneratedRegex(
        "(Mon|Tue|Wed|Thu|Fri|Sat|Sun) [A-Z][a-z]{2} +[0-9]+ [0-9:]+ ([A-Z]+ )?[0-9]{4}|time = -?[0-9]+ msec", RegexOptions.ExplicitCapture, MaxMilliseconds)]
    private static partial Regex Times();

    [GeneratedRegex(
        "(?<key>(Zxid|ephemeralOwner|session id) *= *|owner=|session id: )(?<value>(0x)?[0-9a-f]+)",
        RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture,
        MaxMilliseconds)]
    private static partial Regex Identifiers();

    [GeneratedRegex("(?<event>WatchedEvent .*)", RegexOptions.ExplicitCapture, MaxMilliseconds)]
    private static partial Regex Events();

    [GeneratedRegex("state:(Closed|Disconnected) ", RegexOptions.ExplicitCapture, MaxMilliseconds)]
    private static partial Regex OwnEvent();

    [GeneratedRegex("\n\\s*\n", RegexOptions.None, MaxMilliseconds)]
    private static partial Regex BlankLines();
}
