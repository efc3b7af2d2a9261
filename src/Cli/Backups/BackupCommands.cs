using System.CommandLine;

namespace Coordination.Cli.Backups;

internal static class BackupCommands
{
    public static IEnumerable<Command> All() => [new BackupCommand(), new RestoreCommand(), new EndHoldCommand()];
}
