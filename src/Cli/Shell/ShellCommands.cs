using System.CommandLine;

namespace Coordination.Cli.Shell;

/// <summary>The interactive shell, and completion for the user's own shell.</summary>
internal static class ShellCommands
{
    public static IEnumerable<Command> All() => [new ShellCommand(), new CompletionCommand()];
}
