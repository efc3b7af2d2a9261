using System.CommandLine;

namespace Coordination.Cli.Settings;

/// <summary>The commands of this area.</summary>
internal static class SettingCommands
{
    /// <summary>Creates the commands, in the order in which the help lists them.</summary>
    public static IEnumerable<Command> All() => [];
}
