using System.CommandLine;

namespace Coordination.Cli.Backups;

/// <summary>The commands that take and restore backups.</summary>
internal static class BackupCommands
{
    /// <summary>Creates the commands, in the order in which the help lists them.</summary>
    public static IEnumerable<Command> All() => [new BackupCommand(), new RestoreCommand(), new EndHoldCommand()];
}
