using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Platform.Tests;

public sealed class ToolTests(Launcher launcher)
{
    [Fact]
    public async Task The_lock_command_quotes_the_arguments_of_a_batch_file()
    {
        using var directory = new TempDirectory();
        string injected = directory.Combine("injected");
        string argument = $"a&echo>{WinePrefix.WindowsPath(injected)}";

        (int exitCode, string output) = await LockAsync(directory, argument, "two words", "plain");

        Assert.False(File.Exists(injected), output);
        Assert.Contains($"[\"{argument}\"] [\"two words\"] [plain]", output, StringComparison.Ordinal);
        Assert.Equal(7, exitCode);
    }

    [Theory]
    [InlineData("%PATH%")]
    [InlineData("a\"&echo b")]
    public async Task An_argument_that_cannot_be_quoted_for_a_batch_file_is_refused(string argument)
    {
        using var directory = new TempDirectory();

        (int exitCode, string output) = await LockAsync(directory, "first", argument);

        Assert.True(exitCode == 2, output);
        Assert.Contains("in argument 2", output, StringComparison.Ordinal);
    }

    private async Task<(int ExitCode, string Output)> LockAsync(TempDirectory directory, params string[] arguments)
    {
        string script = directory.Combine("my job.cmd");
        await File.WriteAllTextAsync(script, "@echo [%1] [%2] [%3]\r\n@exit /b 7\r\n");
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using RunningProcess tool = await launcher.StartAsync(
            Target.Wine,
            Application.Tool,
            ["lock", "job", "--server", server.ConnectionString, "--connect-timeout", "1m", "--", WinePrefix.WindowsPath(script), .. arguments]);
        tool.CloseInput();
        await tool.WaitForExitAsync().WaitAsync(Hang.Limit);
        return (tool.ExitCode, tool.Output + tool.Error);
    }
}
