using System.CommandLine;

namespace Coordination.Cli.Settings;

internal static class SettingCommands
{
    public static IEnumerable<Command> All() =>
    [
        new CommandGroup(
            "config",
            "Read, change and roll back the configuration that applications load with AddConfiguration.",
            new ConfigGetCommand(),
            new ConfigSetCommand(),
            new ConfigRemoveCommand(),
            new ConfigImportCommand(),
            new ConfigDiffCommand(),
            new ConfigWatchCommand(),
            new ConfigStatusCommand(),
            new ConfigHistoryCommand(),
            new ConfigRevertCommand(),
            new ConfigRollbackCommand()),
    ];
}
