using System.CommandLine;

namespace Coordination.Cli.Shell;

internal static class ShellCommands
{
    public static IEnumerable<Command> All() => [new ShellCommand(), new CompletionCommand()];
}
