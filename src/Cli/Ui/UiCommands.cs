using System.CommandLine;

namespace Coordination.Cli.Ui;

internal static class UiCommands
{
    public static IEnumerable<Command> All() => [new UiCommand()];
}
