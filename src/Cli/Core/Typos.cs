using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using Coordination.Recipes;

namespace Coordination.Cli;

/// <summary>Finds a command or option that does not exist, and suggests what the user meant.</summary>
internal static class Typos
{
    /// <summary>Returns the message for the first unknown command or option, or null if there is none.</summary>
    public static string? Describe(Command root, ParseResult parsed) => UnknownCommand(root, parsed) ?? UnknownOption(parsed);

    /// <summary>Returns a command's own options, and those that it inherits.</summary>
    public static IEnumerable<Option> OptionsOf(Command command) => command.Options.Concat(
        command.Parents.OfType<Command>().SelectMany(OptionsOf).Where(static option => option.Recursive));

    // Finds a mistyped command name. The parser skips unknown words, so it would report 'confg get' as 'get' with an extra argument.
    private static string? UnknownCommand(Command group, ParseResult parsed)
    {
        Token? previous = null;
        foreach (Token token in parsed.Tokens.TakeWhile(static token => token.Type != TokenType.DoubleDash))
        {
            bool isValue = previous is { Type: TokenType.Option, Value: var name }
                && OptionsOf(group).Any(option => option.Arity.MinimumNumberOfValues > 0 && (option.Name == name || option.Aliases.Contains(name)));
            previous = token;
            if (token.Type == TokenType.Command)
                group = group.Subcommands.FirstOrDefault(command => command.Name == token.Value) ?? group;
            if (token.Type != TokenType.Argument || isValue)
                continue;
            if (token.Value.StartsWith('-') || parsed.UnmatchedTokens.Count == 0)
                return null;

            string? advice = Equivalent(group, token.Value) is { } known
                ? $" Use '{CliCommand.FullName(group)} {known}'."
                : Suggest(token.Value, group.Subcommands.Select(static command => command.Name), $"{CliCommand.FullName(group)} ");
            return group is CliCommand && advice is null ? null : $"Unknown command '{token.Value}'.{advice}";
        }

        return null;
    }

    // The parser treats a mistyped option as a value. Report only the option's name, because its value may be a secret.
    private static string? UnknownOption(ParseResult parsed)
    {
        var literal =
            new HashSet<Token>(parsed.Tokens.SkipWhile(static t => t.Type != TokenType.DoubleDash), ReferenceEqualityComparer.Instance);
        string? name = parsed.CommandResult.Children.OfType<ArgumentResult>()
            .SelectMany(static argument => argument.Tokens)
            .Where(token => !literal.Contains(token))
            .Select(static token => token.Value)
            .Concat(parsed.UnmatchedTokens.Except(literal.Select(static token => token.Value)))
            .FirstOrDefault(static value => value is ['-', _, ..] && !double.TryParse(value, CultureInfo.InvariantCulture, out _))
            ?.Split('=')[0];
        return name is null ? null : $"Unknown option {name}."
            + (Suggest(name, OptionsOf(parsed.CommandResult.Command).Select(static option => option.Name), "")
                ?? " Put '--' before a value that starts with '-'.");
    }

    // Maps the command names of Apache's shell and of other tools to this tool's commands.
    private static string? Equivalent(Command group, string name) => (group.Name, name.ToUpperInvariant()) switch
    {
        ("coordination" or "config" or "context", "DELETE" or "DEL" or "REMOVE") => "rm",
        ("coordination", "DELETEALL" or "RMR") => "rm --recursive",
        ("coordination", "GETACL") => "acl",
        ("coordination", "SETACL") => "acl set",
        ("coordination", "ADDWATCH") => "watch",
        ("coordination", "RECONFIG") => "members",
        ("coordination", "LIST" or "LS2") => "ls",
        ("coordination", "PUT") => "set --create",
        ("coordination", "MKDIR") => "create",
        ("coordination", "CAT") or ("config", "LIST" or "LS" or "SHOW") => "get",
        _ => null,
    };

    /// <summary>Suggests the names within one or two edits of the typed text or, if there are none, the names that start with it.</summary>
    private static string? Suggest(string typed, IEnumerable<string> names, string prefix)
    {
        string text = typed.TrimStart('-').ToUpperInvariant();
        int limit = text.Length switch { < 2 => 0, < 6 => 1, _ => 2 };
        string[]? nearest = names
            .GroupBy(name => Rank(name.TrimStart('-').ToUpperInvariant()))
            .Where(static rank => rank.Key is not null)
            .MinBy(static rank => rank.Key)?.Select(name => $"'{prefix}{name}'").ToArray();
        return nearest is null ? null : $" Did you mean {string.Join(" or ", nearest)}?";

        int? Rank(string name) =>
            Math.Abs(name.Length - text.Length) <= limit && EditDistance.Between(text, name) is var edits && edits <= limit ? edits
            : text.Length >= 3 && name.StartsWith(text, StringComparison.Ordinal) ? limit + 1
            : null;
    }
}
