using Coordination.Cli.Shell;

namespace Coordination.Cli.Tests.Shell;

public sealed class ShellTests
{
    [Theory]
    [InlineData("set  '/a b' \"c \\\"d\\\"\"", "set", "/a b", "c \"d\"")]
    [InlineData(@"set /a\ b ''", "set", "/a b", "")]
    [InlineData(@"import C:\data\a.json", "import", @"C:\data\a.json")]
    [InlineData("set /a {\"b\":\"c \\\"d\"} #fff", "set", "/a", "{\"b\":\"c \\\"d\"}", "#fff")]
    [InlineData(@"get \[a\ b]", "get", "[a b]")]
    public void A_line_is_split_at_unquoted_spaces(string line, params string[] words) =>
        Assert.Equal(words, ShellWords.Split(line).Select(static word => word.Text));

    [Fact]
    public async Task A_piped_script_runs_in_one_session_with_relative_paths()
    {
        await using TestTool tool = await TestTool.StartAsync();
        string script = "\ufeff# it's a comment\r\ncreate -p '/a b/c'\r\n\r\ncd '/a b/c'\r\ncreate -e ../e 1\r\ncd ..\r\nget e\r\npwd\r\nls\r\nexit\r\nrm c\r\n";

        CommandResult result = await tool.WithInput(script).SucceedAsync("shell");

        Assert.Equal(("/a b/c\n/a b/e\n1\n/a b\nc\ne\n", ""), (result.Output, result.Error));
        Assert.NotNull(await tool.Client.ExistsAsync("/a b/c"));
    }

    [Fact]
    public async Task A_script_stops_at_its_first_error_without_the_keep_going_option()
    {
        await using TestTool tool = await TestTool.StartAsync();

        (await tool.WithInput("cd /none\ncreate x\n").RunAsync("shell")).Expect(ExitCodes.NotFound, "line 1");
        (await tool.WithInput("create x -\ncreate y\n").RunAsync("shell")).Expect(ExitCodes.Usage, "standard input");
        (await tool.WithInput("create 'x\n").RunAsync("shell")).Expect(ExitCodes.Usage, "quote");
        Assert.Equal(["zookeeper"], (await tool.SucceedAsync("ls")).Lines);
        (await tool.WithInput("cd /none\ncreate x\n").RunAsync("shell", "--keep-going")).Expect(ExitCodes.NotFound);
        Assert.Equal(["x", "zookeeper"], (await tool.SucceedAsync("ls")).Lines);
    }

    [Fact]
    public async Task The_prompt_supports_completion_line_editing_and_history()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.SucceedAsync("create", "-p", "/my app/größe", "42");
        await tool.SucceedAsync("create", "/my app/grün", "yes");
        tool.IsTerminal = true;

        CommandResult first = await tool.WithInput("ge\t/m\tg\t\tö\t\rrm -r /\u0003 pwd\rwd\u0001p\u0005x\u007f\r").SucceedAsync("shell");
        CommandResult second = await tool.WithInput("\u0010\u0010\r").SucceedAsync("shell");

        Assert.Equal(("42\n/\n/\n", "42\n"), (first.Output, second.Output));
        Assert.Contains("größe  grün", first.Error, StringComparison.Ordinal);
        string history = Path.Combine(tool.Variables["HOME"], ".config", "coordination", "history");
        Assert.Equal([@"get /my\ app/größe ", "pwd", @"get /my\ app/größe "], await File.ReadAllLinesAsync(history));
    }
}
