using Coordination.Cli.Shell;
using Coordination.Server.Network;

namespace Coordination.Cli;

internal static class Program
{
    private static async Task<int> Main(string[] args)
    {
        using var terminal = new ProcessTerminal();
        HomeDirectory.SetIfUnknown();
        int code = await Tool.RunAsync(args, terminal, CancellationToken.None);
        AdminHttp.Keys.Release();
        return code;
    }
}
