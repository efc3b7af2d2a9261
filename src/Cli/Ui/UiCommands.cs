using System.CommandLine;

namespace Coordination.Cli.Ui;

/// <summary>The commands that serve the dashboard.</summary>
internal static class UiCommands
{
    public static IEnumerable<Command> All() => [new UiCommand()];
}
