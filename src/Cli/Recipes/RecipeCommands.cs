using System.CommandLine;

namespace Coordination.Cli.Recipes;

/// <summary>The commands for locks, elections, services and scheduled jobs.</summary>
internal static class RecipeCommands
{
    public static IEnumerable<Command> All() =>
        [new LocksCommand(), new LockCommand(), new LeadersCommand(), new ServicesCommand(), JobsCommand.CreateGroup()];
}
