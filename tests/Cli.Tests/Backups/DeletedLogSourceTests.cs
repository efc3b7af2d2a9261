using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Backups;

/// <summary>A standalone server's directory names its newest log, so a restore can tell that the history ends early.</summary>
public sealed class DeletedLogSourceTests
{
    [Theory]
    [InlineData("--data-dir new --skip-running-check")]
    [InlineData("--subtree /a")]
    public async Task A_source_without_its_newest_log_needs_a_point(string target)
    {
        await using TestTool tool = await TestTool.StartAsync();
        using TempDirectory source = new();
        long kept = await WriteAsync(source, "/a");
        await WriteAsync(source, "/b");
        string[] restore = ["restore", source.Path, .. target.Split(' '), "--overwrite", "--yes"];
        await tool.SucceedAsync(restore);

        string log = Directory.GetFiles(source.Combine("version-2"), "log.*").Max(StringComparer.Ordinal)!;
        File.Delete(log);

        (await tool.RunAsync(restore)).Expect(ExitCodes.DataRefused, log).Expect(ExitCodes.DataRefused, "--to 0x");
        await tool.SucceedAsync([.. restore, "--to", $"{kept}"]);
    }

    private static async Task<long> WriteAsync(TempDirectory directory, string path)
    {
        await using TestTool tool = await TestTool.StartAsync(new EmbeddedServerOptions { DataDirectory = directory.Path });
        return (await tool.Client.CreateAsync(path)).Stat.Czxid;
    }
}
