using Coordination.Cli.Tests.Applications;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Access;

/// <summary>Runs the tool of release 0.3.0 as the administrator. Skips the current test if that tool is not built.</summary>
internal static class ReleasedTool
{
    public static async Task RunAsync(SecuredServer server, params string[] lines)
    {
        string tool = RepositoryRoot.Combine("artifacts/release/0.3.0/Cli/Coordination.Cli");
        Assert.SkipWhen(!File.Exists(tool) && Environment.GetEnvironmentVariable(Peers.RequiredVariable) != "1", "Run eng/build-release.sh 0.3.0 Cli.");
        foreach (string line in lines)
        {
            await ProcessRunner.CheckAsync(
                tool, [.. line.Split(' '), "--context", "ensemble/context.json"],
                new() { WorkingDirectory = server.Tool.Directory.Path, Timeout = Hang.Limit }, Cancellation);
        }
    }
}
