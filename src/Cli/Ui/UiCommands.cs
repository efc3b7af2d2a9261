using System.CommandLine;

namespace Coordination.Cli.Ui;

/// <summary>The commands that serve the dashboard.</summary>
internal static class UiCommands
{
    /// <summary>Creates the commands, in the order in which the help lists them.</summary>
    public static IEnumerable<Command> All() => [new UiCommand()];
}
