using System.CommandLine;
using Coordination.Cli.Authorities;
using Coordination.Server.Commands;

namespace Coordination.Cli.Servers;

internal static class ServerCommands
{
    public static IEnumerable<Command> All() =>
    [
        new ServeCommand(),
        new InitCommand(),
        new CommandGroup(
            "authority", "Replace the certificate authorities without downtime.",
            new StartCommand(), new IssueCommand(), new SwitchCommand(), new FinishCommand(), new AuthorityStatusCommand()),
        new DataFileCommand(
            "verify", "Check a data directory, a log or a snapshot for damage.", VerifyCommand.Run,
            "coordination verify /var/lib/coordination", "coordination verify data --log-dir /mnt/log --json"),
        new DataFileCommand(
            "dump", "Print the content of a data directory, a log or a snapshot.", DumpCommand.Run,
            "coordination dump /var/lib/coordination", "coordination dump data/version-2/log.1 --json"),
    ];
}
