namespace Coordination.Cli.Tests.Core;

public sealed class InputLimitTests
{
    [Theory]
    [InlineData("import")]
    [InlineData("config import")]
    [InlineData("ls / --context")]
    public async Task JSON_that_is_nested_too_deeply_is_rejected(string line)
    {
        await using TestTool tool = await TestTool.StartAsync();
        await File.WriteAllTextAsync(tool.Directory.Combine("deep.json"), new string('[', 100_000));

        (await tool.RunAsync([.. line.Split(' '), "deep.json"])).Expect(ExitCodes.Usage, "deeper than the limit of 64 levels");
    }

    [Fact]
    public async Task A_very_deep_path_is_refused_before_anything_is_written()
    {
        await using TestTool tool = await TestTool.StartAsync();
        string path = string.Concat(Enumerable.Repeat("/a", 7000));

        (await tool.WithInput($$"""{"znodes":[{"path":"{{path}}"}]}""").RunAsync("import", "-")).Expect(ExitCodes.Usage, "too deep");
        (await tool.RunAsync("create", "-p", path)).Expect(ExitCodes.Usage, "deeper than the limit");

        Assert.Equal(["zookeeper"], (await tool.SucceedAsync("ls", "/")).Lines);
    }

    [Fact]
    public async Task JSON_that_expands_to_many_very_long_keys_is_rejected()
    {
        await using TestTool tool = await TestTool.StartAsync();
        tool.WithInput($$"""{"{{new string('a', 50_000)}}":[{{string.Join(',', new int[1000])}}]}""");

        (await tool.RunAsync("config", "diff", "-")).Expect(ExitCodes.Usage, "keys that are too long");
    }

    [Theory]
    [InlineData("\n")]
    [InlineData("\r\n")]
    [InlineData("\r")]
    public async Task A_script_stops_at_a_line_with_too_many_words(string lineBreak)
    {
        await using TestTool tool = await TestTool.StartAsync();
        tool.WithInput(string.Join(lineBreak, "pwd", "", "rm" + string.Concat(Enumerable.Repeat(" a", 10_000))));

        (await tool.RunAsync("shell")).Expect(ExitCodes.Usage, "more words than the limit").Expect(ExitCodes.Usage, "line 3.");
    }
}
