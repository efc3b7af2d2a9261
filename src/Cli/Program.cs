using Coordination.Server.Network;

namespace Coordination.Cli;

internal static class Program
{
    private static async Task<int> Main(string[] args)
    {
        using var terminal = new ProcessTerminal();
        HomeDirectory.SetIfUnknown();
        return await Tool.RunAsync(args, terminal, CancellationToken.None);
    }
}
