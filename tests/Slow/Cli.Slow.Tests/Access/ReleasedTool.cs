using Coordination.Cli.Tests.Applications;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Access;

/// <summary>The tools of earlier releases. The current test is skipped if its tool is not built.</summary>
internal static class ReleasedTool
{
    public static string PathOf(string release)
    {
        string tool = RepositoryRoot.Combine($"artifacts/release/{release}/Cli/Coordination.Cli");
        Assert.SkipWhen(!File.Exists(tool) && Environment.GetEnvironmentVariable(Peers.RequiredVariable) != "1", $"Run eng/build-release.sh {release} Cli.");
        return tool;
    }

    /// <summary>Runs the tool of release 0.3.0 as the administrator.</summary>
    public static async Task RunAsync(SecuredServer server, params string[] lines)
    {
        string tool = PathOf("0.3.0");
        foreach (string line in lines)
        {
            await ProcessRunner.CheckAsync(
                tool, [.. line.Split(' '), "--context", "ensemble/context.json"],
                new() { WorkingDirectory = server.Tool.Directory.Path, Timeout = Hang.Limit }, Cancellation);
        }
    }
}
