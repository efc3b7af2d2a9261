namespace Coordination.Cli.Tests.Znodes;

public sealed class ReadTests
{
    [Fact]
    public async Task Ls_lists_sorted_names_as_text_and_as_JSON()
    {
        await using TestTool tool = await TestTool.StartAsync();
        foreach (string path in new[] { "/h", "/h/b [red]x", "/h/a", "/h/@日本" })
            await tool.Client.CreateAsync(path);

        Assert.Equal(["@日本", "a", "b [red]x"], (await tool.SucceedAsync("ls", "/h")).Lines);
        Assert.Equal(3, (await tool.SucceedAsync("--json", "ls", "/h/")).Json.GetArrayLength());
    }

    [Fact]
    public async Task The_get_command_writes_raw_bytes_to_a_pipe_but_escapes_control_characters_on_a_terminal()
    {
        await using TestTool tool = await TestTool.StartAsync();
        byte[] value = "\u001b[2J[bold]\u009b\r"u8.ToArray();
        await tool.Client.CreateAsync("/@v", value);

        Assert.Equal(value, (await tool.SucceedAsync("get", "@v")).Bytes);
        tool.IsTerminal = true;
        Assert.Equal("\\x1b[2J[bold]\\x9b\\r\n", (await tool.SucceedAsync("get", "/@v")).Output);
    }

    [Fact]
    public async Task Errors_are_written_to_standard_error_and_set_the_matching_exit_code()
    {
        await using TestTool tool = await TestTool.StartAsync();

        Assert.Empty((await tool.RunAsync("get", "/none")).Expect(ExitCodes.NotFound, "/none does not exist").Bytes);
        (await tool.RunAsync("get", "/none", "--json")).Expect(ExitCodes.NotFound, "\"exitCode\":21");
        (await tool.RunAsync("ls", "--lnog")).Expect(ExitCodes.Usage, "Unknown option --lnog");
        (await tool.RunAsync("ls", "--", "--lnog")).Expect(ExitCodes.NotFound);
        (await tool.RunAsync("lss")).Expect(ExitCodes.Usage, "Unknown command 'lss'");
        Assert.Contains("coordination get /app/greeting", (await tool.SucceedAsync("get", "--help")).Output, StringComparison.Ordinal);
    }
}
