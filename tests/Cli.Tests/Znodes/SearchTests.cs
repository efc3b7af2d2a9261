using System.Text.Json;

namespace Coordination.Cli.Tests.Znodes;

public sealed class SearchTests
{
    [Fact]
    public async Task The_tree_command_prints_parents_before_their_descendants_up_to_a_maximum_depth()
    {
        await using TestTool tool = await StartAsync();

        Assert.Equal(
            ["/t", "├── a", "│   └── db.json = Host=one\\n", "├── a b = [red]db\\x1b", "└── c", "    └── d"],
            (await tool.SucceedAsync("tree", "/t", "--values")).Lines);
        Assert.Equal(["/t", "├── a (1 child)", "├── a b", "└── c (1 child)"], (await tool.SucceedAsync("tree", "/t", "--depth", "1")).Lines);
        Assert.Equal(6, (await tool.SucceedAsync("tree", "/t", "--json")).Json.GetArrayLength());
        Assert.Equal(["/t/a", "/t/a/db.json", "/t/a b", "/t/c", "/t/c/d"], (await tool.SucceedAsync("ls", "-R", "/t")).Lines);
        Assert.Equal(8, (await tool.SucceedAsync("stat", "/t/a b", "--json")).Json.GetProperty("stat").GetProperty("dataLength").GetInt32());
    }

    [Fact]
    public async Task The_find_command_searches_znode_names_and_values()
    {
        await using TestTool tool = await StartAsync();

        Assert.Equal(["/t/a/db.json", "/t/a b"], (await tool.SucceedAsync("find", "/t", "db")).Lines);
        Assert.Equal(["/t/a b"], (await tool.SucceedAsync("find", "[red]")).Lines);
        Assert.Equal(["/t/a/db.json"], (await tool.SucceedAsync("find", "/", "--name", "*.json")).Lines);
        Assert.Equal(["/t/a/db.json"], (await tool.SucceedAsync("find", "--value", "^host=", "--regex", "-i")).Lines);
        Assert.Empty((await tool.SucceedAsync("find", "--name", "db", "--value", "two")).Lines);
        (await tool.RunAsync("find", "--value", "(", "--regex")).Expect(ExitCodes.Usage, "regular expression");
    }

    [Fact]
    public async Task A_table_on_a_terminal_prints_markup_literally()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.Client.CreateAsync("/[red]x[\u202e");
        tool.IsTerminal = true;

        Assert.Contains("[red]x[\\u202e", (await tool.SucceedAsync("ls", "-l")).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/w")]
    [InlineData("/", "-r")]
    public async Task Watch_prints_each_change_until_it_is_interrupted(params string[] arguments)
    {
        await using TestTool tool = await TestTool.StartAsync();
        RunningCommand watch = tool.Start(["watch", .. arguments]);
        await watch.WaitForAsync("Watching");

        await tool.SucceedAsync("create", "/w", "1");
        await watch.WaitForAsync("created");
        await tool.SucceedAsync("set", "/w", "two\nlines");
        await watch.WaitForAsync("updated");
        await tool.SucceedAsync("rm", "/w");
        await watch.WaitForAsync("deleted");

        Assert.Equal(["created /w = 1", "updated /w = two\\nlines", "deleted /w"], (await watch.InterruptAsync()).Expect(ExitCodes.Interrupted).Lines);
    }

    [Fact]
    public async Task Watch_writes_JSON_lines_and_exits_after_the_requested_number_of_events()
    {
        await using TestTool tool = await StartAsync();
        RunningCommand watch = tool.Start("watch", "/t/c", "-r", "--initial", "--count", "1", "--json");
        await watch.WaitForAsync("Watching");

        await tool.SucceedAsync("set", "/t/c/d", "x");

        string[] lines = (await watch.WaitAsync()).Expect(ExitCodes.Success).Lines;
        Assert.Equal(["exists", "exists", "updated"], lines.Select(static line => JsonElement.Parse(line).GetProperty("event").GetString()));
    }

    private static async Task<TestTool> StartAsync()
    {
        TestTool tool = await TestTool.StartAsync();
        await tool.Client.BeginTransaction().Create("/t").Create("/t/a").Create("/t/a/db.json", "Host=one\n"u8.ToArray())
            .Create("/t/a b", "[red]db\u001b"u8.ToArray()).Create("/t/c").Create("/t/c/d").TryCommitAsync();
        return tool;
    }
}
