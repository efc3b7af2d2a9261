using Coordination.Server.Commands;

namespace Coordination.Server;

/// <summary>The entry point of the server program.</summary>
/// <remarks>
/// Do not use top-level statements here. An ASP.NET Core source generator would add a public <c>Program</c> class to the global namespace,
/// which conflicts with the <c>Program</c> class of any application whose tests reference this package (CS0433).
/// </remarks>
internal static class Program
{
    private static Task<int> Main(string[] args)
    {
        return ServerCommandLine.RunAsync(args);
    }
}
