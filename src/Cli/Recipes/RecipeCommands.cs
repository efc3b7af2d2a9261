using System.CommandLine;

namespace Coordination.Cli.Recipes;

internal static class RecipeCommands
{
    public static IEnumerable<Command> All() =>
    [
        new LocksCommand(), new LockCommand(), new BreakLockCommand(), new LeadersCommand(), new HandoverCommand(), new PartitionsCommand(),
        new ServicesCommand(), JobsCommand.CreateGroup(), new QueuesCommand(),
    ];
}
