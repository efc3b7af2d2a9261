using System.CommandLine;

namespace Coordination.Cli.Ensembles;

internal static class EnsembleCommands
{
    public static IEnumerable<Command> All() =>
    [
        new StatusCommand(),
        new DoctorCommand(),
        new TransferCommand(),
        new CommandGroup(
            "members", "List, add or remove the members of an ensemble.",
            new ListMembersCommand(), new PrepareMemberCommand(), new AddMemberCommand(), new RemoveMemberCommand(), new RefreshMembersCommand()),
    ];
}
