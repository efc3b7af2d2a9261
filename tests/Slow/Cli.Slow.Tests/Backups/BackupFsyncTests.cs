using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Backups;

[Trait("Category", "Gate")]
public sealed class BackupFsyncTests
{
    [Fact]
    public async Task A_backup_and_its_directory_are_fsynced_before_the_tool_reports_success()
    {
        Peers.Require(Peer.Strace);
        using TempDirectory directory = new();
        await using EmbeddedEnsemble server =
            await EmbeddedEnsemble.StartAsync(1, new EmbeddedEnsembleOptions { Configure = Configure }, Cancellation);
        string trace = directory.Combine("trace");
        string backup = directory.Combine("backup");
        Dictionary<string, string?> variables = new(StringComparer.Ordinal)
        {
            ["HOME"] = directory.Path,
            ["COORDINATION_SERVER"] = server.ConnectionString,
            ["COORDINATION_ADMIN"] = $"{server[1].Host!.Http!.AdminEndpoint}",
            ["COORDINATION_USER"] = "super",
            ["COORDINATION_PASSWORD"] = "secret",
        };

        await ProcessRunner.CheckAsync(
            Peers.Strace,
            [.. SystemCallTrace.Arguments(trace), ToolProgram.Executable, "backup", backup],
            new() { Environment = variables },
            Cancellation);

        SystemCall[] calls = await SystemCallTrace.ReadAsync(trace);
        int rename = Array.FindIndex(calls, call => call.Is("rename") && call.Paths[^1] == backup);
        int report = Array.FindIndex(calls, static call => call.Mentions("Saved and verified"));
        Assert.InRange(rename, 0, report);
        Assert.True(calls[..rename].Last(call => call.File == calls[rename].Paths[0]).IsSync, "The content was not fsynced.");
        Assert.Contains(calls[rename..report], call => call.IsSync && call.File == directory.Path);
    }

    private static void Configure(long id, CoordinationServerOptions options)
    {
        options.Admin.Port = 0;
        options.Security.SuperDigest = DigestIdentity.Create("super", "secret");
    }
}
