using System.CommandLine;
using System.Reflection;
using Coordination.Cli.Shell;

namespace Coordination.Cli.Tests.Core;

public sealed class CommandTreeTests
{
    public static TheoryData<string> Commands => [.. Descendants(new CommandTree().Root).OfType<CliCommand>().Select(CliCommand.FullName)];

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task Every_command_has_examples_in_its_help_and_each_example_parses_with_the_json_option_added(string name)
    {
        await using var tool = new TestTool();
        var tree = new CommandTree();
        CliCommand command = Descendants(tree.Root).OfType<CliCommand>().Single(c => CliCommand.FullName(c) == name);

        string help = (await tool.SucceedAsync([.. name.Split(' ').Skip(1), "--help"])).Output;

        Assert.Contains("--json", help, StringComparison.Ordinal);
        Assert.NotEmpty(command.Examples);
        Assert.Empty(NamesOf(command.Options).Intersect(NamesOf(tree.Root.Options.Where(static option => option.Recursive))));
        foreach (string example in command.Examples)
        {
            Assert.Contains(example, help, StringComparison.Ordinal);
            IEnumerable<string> words = ShellWords.Split(example).Select(static word => word.Text);
            (ParseResult parsed, _) = tree.Parse(["--json", .. words.Skip(1).TakeWhile(static word => word is not ("|" or ">" or "<"))]);
            Assert.StartsWith(name, CliCommand.FullName(tree.Validate(parsed, inShell: false)), StringComparison.Ordinal);
            Assert.True(tree.AsksForJson(parsed));
        }
    }

    [Fact]
    public void Every_command_is_a_CommandGroup_or_a_CliCommand() =>
        Assert.All(Descendants(new CommandTree().Root), static command => Assert.True(command is CliCommand or CommandGroup, command.Name));

    [Fact]
    public async Task The_manual_lists_every_exit_code_command_and_global_option()
    {
        string manual = await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "cli.md"));
        var tree = new CommandTree();

        int[] codes = [.. typeof(ExitCodes).GetFields(BindingFlags.Public | BindingFlags.Static).Select(static f => (int)f.GetRawConstantValue()!)];

        Assert.Distinct(codes);
        Assert.All(codes, code => Assert.Contains($"\n| {code} |", manual, StringComparison.Ordinal));
        Assert.All(tree.Root.Subcommands, command => Assert.Contains($"`{command.Name}`", manual, StringComparison.Ordinal));
        Assert.All(tree.Connection.All, option => Assert.Contains($"`{option.Name}`", manual, StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_root_command_and_groups_print_help()
    {
        await using var tool = new TestTool();

        Assert.Contains("--tls-ca", (await tool.SucceedAsync()).Output, StringComparison.Ordinal);
        Assert.Contains("coordination context add", (await tool.SucceedAsync("help", "context")).Output, StringComparison.Ordinal);
        Assert.NotEmpty((await tool.SucceedAsync("--version", "--json")).Json.GetProperty("version").GetString()!);
        Assert.Matches(@"^1\d\.\d+\.\d+$", (await tool.SucceedAsync("--version", "--json")).Json.GetProperty("runtime").GetString());
        (await tool.RunAsync("context")).Expect(ExitCodes.Usage, "coordination context --help");
        (await tool.RunAsync("nonsense", "--json")).Expect(ExitCodes.Usage, "{\"error\":\"Unknown command");
    }

    [Theory]
    [InlineData("deleteall /a", "'coordination rm --recursive'")]
    [InlineData("getAcl /a", "'coordination acl'")]
    [InlineData("config list", "'coordination config get'")]
    [InlineData("create -s /a/job- 1", "--sequential")]
    [InlineData("create -s -e /a/job-", "--sequential")]
    [InlineData("get -s /a", "'stat'")]
    [InlineData("ls /a -s", "'stat'")]
    public async Task Syntax_from_another_tool_fails_and_suggests_the_equivalent_command(string line, string advice)
    {
        await using TestTool tool = await TestTool.StartAsync();

        (await tool.RunAsync(line.Split(' '))).Expect(ExitCodes.Usage, advice);
    }

    [Theory]
    [InlineData("500ms", 0.5)]
    [InlineData("90", 90.0)]
    [InlineData(" 1H 30m ", 5400.0)]
    [InlineData("00:01:00", 60.0)]
    [InlineData("1:30", null)]
    [InlineData("-1s", null)]
    [InlineData("1,5s", null)]
    [InlineData("", null)]
    public void Duration_formats_are_parsed_or_rejected(string text, double? seconds) =>
        Assert.Equal(seconds, Formats.ParseDuration(text)?.TotalSeconds);

    private static IEnumerable<string> NamesOf(IEnumerable<Option> options) => options.SelectMany(static option => option.Aliases.Append(option.Name));

    private static IEnumerable<Command> Descendants(Command command) => command.Subcommands.SelectMany(static child => Descendants(child).Prepend(child));
}
