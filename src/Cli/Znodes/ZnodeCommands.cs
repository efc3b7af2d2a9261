using System.CommandLine;

namespace Coordination.Cli.Znodes;

/// <summary>The commands of this area.</summary>
internal static class ZnodeCommands
{
    /// <summary>Creates the commands, in the order in which the help lists them.</summary>
    public static IEnumerable<Command> All() => [new ListCommand(), new GetCommand()];
}
