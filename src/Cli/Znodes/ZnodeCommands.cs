using System.CommandLine;
using Coordination.Cli.Applications;

namespace Coordination.Cli.Znodes;

internal static class ZnodeCommands
{
    public static IEnumerable<Command> All() =>
    [
        new ListCommand(), new TreeCommand(), new GetCommand(), new SetCommand(), new CreateCommand(), new RemoveCommand(), new StatCommand(),
        AclShowCommand.CreateGroup(), new FindCommand(), new WatchCommand(), new ExportCommand(), new ImportCommand(),
        new DiskUsageCommand(), QuotaCommand.CreateGroup(),
    ];
}
