using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Backups;

/// <summary>A member's files cannot show whether the other members went on without it.</summary>
public sealed class MemberSourceTests
{
    private const string Warning = "can lack acknowledged writes";

    [Theory]
    [InlineData("repair/1", "--data-dir new", true)]
    [InlineData("ensemble/1", "--data-dir new", true)]
    [InlineData("repair/1", "--subtree /first-epoch", true)]
    [InlineData("repair/1", "--subtree /first-epoch --to 0x100000003", false)]
    [InlineData("standalone", "--data-dir new", false)]
    public async Task Only_the_newest_state_of_a_member_gets_a_warning(string fixture, string arguments, bool warns)
    {
        await using TestTool tool = await TestTool.StartAsync();
        using TempDirectory source = ReleasedFiles.Copy("0.5.0", fixture);
        string[] skip = arguments.StartsWith("--data-dir", StringComparison.Ordinal) ? ["--skip-running-check"] : [];

        CommandResult result = await tool.SucceedAsync(["restore", source.Path, .. arguments.Split(' '), .. skip]);

        Assert.Equal(warns, result.Error.Contains(Warning, StringComparison.Ordinal));
        Assert.Equal(warns, result.Error.Contains("coordination verify", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_member_whose_snapshot_lists_no_other_gets_no_warning()
    {
        await using var tool = new TestTool();
        await using EmbeddedEnsemble ensemble =
            await EmbeddedEnsemble.StartAsync(1, new() { Configure = static (_, options) => options.SnapshotEvery = 2 }, Cancellation);
        string directory = ensemble[1].DataDirectory;
        await Eventually.HoldsAsync(
            async () =>
            {
                await tool.SucceedAsync("ls", "/", "--server", ensemble.ConnectionString);
                return Directory.GetFiles(Path.Combine(directory, "version-2"), "snapshot.1????????").Length > 0;
            },
            static () => "there is no snapshot");
        await ensemble.KillAsync(1);

        CommandResult result = await tool.SucceedAsync("restore", directory, "--data-dir", "new", "--skip-running-check");

        Assert.DoesNotContain(Warning, result.Error, StringComparison.Ordinal);
    }
}
