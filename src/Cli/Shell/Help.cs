using System.CommandLine;
using System.CommandLine.Help;
using Coordination.Server.Diagnostics;

namespace Coordination.Cli.Shell;

/// <summary>Writes a command's help, followed by its remarks and examples.</summary>
internal static class Help
{
    private static readonly string[] FirstSteps =
        ["coordination serve", "coordination create /greeting hello", "coordination tree / --server zk1:2181", "coordination shell"];

    public static int Show(CommandTree tree, ParseResult parsed, Output output)
    {
        Command command = parsed.CommandResult.Command;
        bool connects = command is not CliCommand { UsesConnection: false };
        bool showsAll = command == tree.Root || CliCommand.FullName(command) == "coordination context add";
        foreach (Option option in tree.Connection.All)
            option.Hidden = !showsAll && !(connects && option.Name is ("--server" or "--context"));

        using var text = new StringWriter();
        parsed.InvocationConfiguration.Output = text;
        new HelpAction().Invoke(parsed);
        List<string> lines = [.. text.ToString().TrimEnd().ReplaceLineEndings("\n").Split('\n'), ""];
        if (command == tree.Root)
        {
            lines = lines[..lines.IndexOf("Commands:")];
            lines.InsertRange(lines.IndexOf("Options:"), ListCommands(tree, static _ => true));
        }

        if (command is CliCommand { Remarks: { } remarks })
            lines.AddRange([.. remarks.ReplaceLineEndings("\n").Split('\n'), ""]);
        if (connects && !showsAll)
            lines.AddRange(["Run 'coordination --help' for the TLS, credential and AdminServer options.", ""]);
        lines.Add("Examples:");
        lines.AddRange((command == tree.Root ? FirstSteps : ExamplesOf(command)).Select(static example => "  " + example));
        output.Lines(lines);
        return ExitCodes.Success;
    }

    /// <summary>Lists the top-level commands in groups, with an empty line after each group.</summary>
    public static IEnumerable<string> ListCommands(CommandTree tree, Func<string, bool> isListed) => tree.Families.SelectMany(family =>
        family.Commands.Where(command => isListed(command.Name)).Select(static command => $"  {command.Name,-12}{command.Description}")
            .Prepend($"{family.Title}:").Append(""));

    public static int ShowVersion(Output output)
    {
        output.Result(new { Version = ServerVersion.Full, Runtime = Environment.Version.ToString() }, ServerVersion.Full);
        return ExitCodes.Success;
    }

    private static IEnumerable<string> ExamplesOf(Command command) =>
        command is CliCommand own ? own.Examples : command.Subcommands.SelectMany(static subcommand => ExamplesOf(subcommand).Take(1));
}
