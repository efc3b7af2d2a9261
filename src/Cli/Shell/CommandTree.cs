using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Parsing;
using Coordination.Cli.Applications;
using Coordination.Cli.Backups;
using Coordination.Cli.Contexts;
using Coordination.Cli.Ensembles;
using Coordination.Cli.Recipes;
using Coordination.Cli.Servers;
using Coordination.Cli.Settings;
using Coordination.Cli.Ui;
using Coordination.Cli.Znodes;

namespace Coordination.Cli.Shell;

/// <summary>All commands and the global options. The parser's symbols are not thread-safe, so each run has its own tree.</summary>
internal sealed class CommandTree
{
    private readonly Option<bool> _json = Flag("--json", "Write the result, and any error, as JSON.", recursive: true);
    private readonly Option<bool> _version = Flag("--version", "Show the version.", recursive: false);

    public CommandTree()
    {
        foreach (Command command in Families.SelectMany(static family => family.Commands))
            Root.Add(command);
        foreach (Option option in Connection.All)
            Root.Add(option);
        Root.Add(_json);
        Root.Add(_version);

        // Name the help aliases explicitly. The default ones include /h and /?, which a user may mean as znode paths.
        Root.Add(new HelpOption("--help", "-h") { Description = "Show help and examples." });
    }

    /// <summary>The root command. It is not a <see cref="RootCommand"/>, which would take its name from the assembly.</summary>
    public Command Root { get; } = new("coordination", "Run, inspect and back up Coordination and Apache ZooKeeper servers.");

    /// <summary>The top-level commands, in the groups and the order in which the help lists them.</summary>
    public IReadOnlyList<(string Title, Command[] Commands)> Families { get; } =
    [
        ("Znodes", [.. ZnodeCommands.All()]),
        ("Configuration and recipes", [.. SettingCommands.All(), .. RecipeCommands.All()]),
        ("Servers", [.. ServerCommands.All()]),
        ("Applications and certificates", [.. ApplicationCommands.All()]),
        ("Ensembles and backups", [.. EnsembleCommands.All(), .. BackupCommands.All()]),
        ("Tools", [.. ShellCommands.All(), .. UiCommands.All(), .. ContextCommands.All()]),
    ];

    public ConnectionOptions Connection { get; } = new();

    /// <summary>Parses the arguments. Everything after <c>--</c> is a value, and <c>@name</c> is not expanded as a response file.</summary>
    public (ParseResult Parsed, string[] Definitions) Parse(IReadOnlyList<string> arguments)
    {
        // Turn off POSIX bundling, which would parse the value "-hello" as -h, and "-server" as "-s erver".
        var literal = new ParserConfiguration { ResponseFileTokenReplacer = null, EnablePosixBundling = false };
        string[] given = arguments is ["help", ..] ? [.. arguments.Skip(1), "--help"] : [.. arguments];
        ParseResult parsed = Root.Parse(given, literal);
        Command command = parsed.CommandResult.Command;
        string[] options = [.. given.TakeWhile(static argument => argument != "--")];
        string[] definitions = command is CliCommand { AcceptsDefinitions: true } ? Array.FindAll(options, IsDefinition) : [];
        string[] prepared =
            [.. options.Where(a => !definitions.Contains(a)).SelectMany(a => Unbundle(a, command)), .. given[options.Length..]];
        return (prepared.SequenceEqual(given) ? parsed : Root.Parse(prepared, literal), definitions);
    }

    public bool AsksForJson(ParseResult parsed) => parsed.GetResult(_json) is { Implicit: false };

    public bool AsksForVersion(ParseResult parsed) =>
        parsed.CommandResult.Command == Root && parsed.GetResult(_version) is { Implicit: false };

    /// <summary>Returns the command to run, or throws if the command line is invalid.</summary>
    public CliCommand Validate(ParseResult parsed, bool inShell)
    {
        Command command = parsed.CommandResult.Command;
        string name = CliCommand.FullName(command);
        string? problem = Typos.Describe(Root, parsed)
            ?? parsed.Errors.FirstOrDefault(static error => error.SymbolResult is OptionResult { Tokens: [{ Value: ['-', '-', ..] }] })?.Message
            ?? (parsed.UnmatchedTokens.Count > 0 ? "There are too many arguments. Quote a path or value that contains spaces."
            : parsed.Errors.Count > 0 ? string.Join(' ', parsed.Errors.Select(static error => error.Message).Distinct())
            : null);
        if (HasApacheFlagS(parsed))
            problem = "-s means --server, and needs a host. For the -s of Apache's shell, use 'create --sequential' or 'stat'.";
        if (problem is not null || command is not CliCommand found)
            throw CliException.Usage($"{problem ?? "A command is required."} Run '{name} --help' for usage.");

        if ((inShell || !found.UsesConnection) && Connection.All.FirstOrDefault(o => parsed.GetResult(o) is { Implicit: false }) is { } given)
        {
            throw CliException.Usage(inShell
                ? $"{given.Name} cannot be used in the shell. Pass it to 'coordination shell'."
                : $"'{name}' does not connect to a server, so it does not accept {given.Name}.");
        }

        return found;
    }

    private static Option<bool> Flag(string name, string description, bool recursive) =>
        new(name) { Description = description, Recursive = recursive, Arity = ArgumentArity.Zero };

    private static bool HasApacheFlagS(ParseResult parsed) =>
        parsed.Tokens.SkipWhile(static token => token is not { Type: TokenType.Option, Value: "-s" }).Take(2).ToArray()
            is [_] or [_, { Value: ['/' or '-', ..] }];

    // Splits -ry into -r and -y if every letter is a flag of the command.
    private static string[] Unbundle(string argument, Command command) =>
        argument is ['-', not '-', _, ..] && argument.Length <= 5
        && argument[1..].Select(static letter => $"-{letter}").ToArray() is var flags
        && Array.TrueForAll(flags, flag => command.Options.Any(option => option is Option<bool> && option.Aliases.Contains(flag)))
            ? flags
            : [argument];

    private static bool IsDefinition(string argument) => argument.StartsWith("-D", StringComparison.Ordinal);
}
