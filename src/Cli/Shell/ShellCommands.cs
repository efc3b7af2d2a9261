using System.CommandLine;

namespace Coordination.Cli.Shell;

/// <summary>The interactive shell, and completion for the user's own shell.</summary>
internal static class ShellCommands
{
    /// <summary>Creates the commands, in the order in which the help lists them.</summary>
    public static IEnumerable<Command> All() => [new ShellCommand(), new CompletionCommand()];
}
