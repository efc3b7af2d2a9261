using System.CommandLine;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

/// <summary>Writes a revert or rollback command for the same servers, application and source as the current command, quoted for a POSIX shell.</summary>
internal static class UndoText
{
    public static string CommandOf(Invocation call, CoordinationConfigurationSource source, string verb, long revision)
    {
        string layout = source.Layout switch { ConfigurationLayout.JsonDocument => "json", ConfigurationLayout.SpringCloud => "spring", _ => "keys" };
        List<string> words = ["config", verb, Invariant($"{revision}"), "--root", source.Root, "--layout", layout];
        if (source.ApplicationName is { } application)
            words.AddRange("--application", application);
        foreach (string profile in source.Profiles)
            words.AddRange("--profile", profile);
        if (!call.InShell)
            words = ["coordination", .. words, .. ConnectionOf(call)];
        return string.Join(' ', words.Select(Quote));
    }

    private static List<string> ConnectionOf(Invocation call)
    {
        List<string> words = call.Connection.Application is { } name ? ["--app", name] : [];
        string[] repeated = [.. new ConnectionOptions().All.Select(static option => option.Name).Where(static name => name is not ("--app" or "--admin"))];
        foreach (Option option in call.Parsed.RootCommandResult.Command.Options)
        {
            if (repeated.Contains(option.Name, StringComparer.Ordinal) && call.Parsed.GetResult(option) is { Implicit: false } given)
                words.AddRange(given.Tokens.Select(static token => token.Value).Prepend(option.Name));
        }

        return words;
    }

    private static string Quote(string word) => word.All(static c => char.IsAsciiLetterOrDigit(c) || c is '/' or '.' or '_' or '-' or ':')
        ? word
        : "'" + word.Replace("'", @"'\''", StringComparison.Ordinal) + "'";
}
