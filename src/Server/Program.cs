using Coordination.Server.Commands;

namespace Coordination.Server;

/// <summary>The entry point of the server program.</summary>
/// <remarks>
/// Do not use top-level statements here. An ASP.NET Core source generator would add a public <c>Program</c> class to the global namespace,
/// which conflicts with the <c>Program</c> class of any application whose tests reference this package (CS0433).
/// </remarks>
internal static class Program
{
    /// <summary>Ends the process without waiting for stuck threads. A server that an application hosts must never call it.</summary>
    public static void Exit(Exception? failure) => Environment.Exit(failure is null ? ExitCode.Unexpected : ExitCode.Of(failure));

    private static Task<int> Main(string[] args)
    {
        return ServerCommandLine.RunAsync(args);
    }
}
