using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Core;

/// <summary>Feeds infinite input to every command that reads a file or standard input, in a process limited to 256 MiB of heap.</summary>
public sealed class EndlessInputTests
{
    [Theory]
    [InlineData("import -")]
    [InlineData("import /dev/zero")]
    [InlineData("shell")]
    [InlineData("shell --file -")]
    [InlineData("set /a -")]
    [InlineData("config import -")]
    [InlineData("config set a --file -")]
    [InlineData("acl digest ann")]
    [InlineData("ls / --context /dev/zero")]
    [InlineData("ls / --user ann --password-file -")]
    [InlineData("ls / --tls-ca /dev/zero")]
    [InlineData("ls / --tls-cert /dev/zero")]
    [InlineData("ls / --tls-cert /dev/null --tls-key /dev/zero")]
    [InlineData("serve /dev/zero")]
    public async Task Commands_reject_endless_input_at_their_size_limit(string command)
    {
        LinuxOnly.Require();
        await using TestTool tool = await TestTool.StartAsync();
        Dictionary<string, string?> variables = tool.Variables.ToDictionary(static v => v.Key, static string? (v) => v.Value);
        variables["DOTNET_GCHeapHardLimit"] = "10000000";

        ProcessResult result = await ProcessRunner.RunAsync(
            "bash",
            ["-c", $"tr '\\0' a </dev/zero 2>/dev/null | \"$0\" {command}", ToolProgram.Executable],
            new() { Environment = variables, WorkingDirectory = tool.Directory.Path });

        Assert.True(result.ExitCode == ExitCodes.Usage, result.Everything);
        Assert.Contains("than the limit of", result.Error + result.Output, StringComparison.Ordinal);
    }
}
