using System.CommandLine;
using Coordination.Server.Commands;
using Coordination.Server.Diagnostics;

namespace Coordination.Server.Tests.Commands;

public sealed class CommandLineTests
{
    [Theory]
    [InlineData("--bad", "Unknown option --bad.")]
    [InlineData("a.cfg b.cfg", "Unrecognized command or argument 'b.cfg'.")]
    [InlineData("a.cfg serve", "'a.cfg' is before the command 'serve'. Put arguments after the command.")]
    [InlineData("serve --x", "Unknown option --x.")]
    public void Unrecognized_argument_is_named_in_the_error(string arguments, string expected)
    {
        ParseResult parsed = ServerCommandLine.Build([]).Parse(arguments.Split(' '));
        Assert.Contains(expected, parsed.Errors.Select(error => error.Message));
    }

    [Theory]
    [InlineData("")]
    [InlineData("conf/zoo.cfg")]
    [InlineData("serve")]
    [InlineData("serve conf/zoo.cfg")]
    public void Serve_command_is_optional(string arguments) =>
        Assert.Empty(ServerCommandLine.Build([]).Parse(arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries)).Errors);

    [Theory]
    [InlineData("", true)]
    [InlineData("conf/zoo.cfg", true)]
    [InlineData("/etc/zoo.cfg", true)]
    [InlineData("../zoo.cfg", true)]
    [InlineData("serve", false)]
    [InlineData("verify", false)]
    [InlineData("dump", false)]
    [InlineData("--version", false)]
    [InlineData("-h", false)]
    [InlineData("@file", false)]
    [InlineData("[diagram]", false)]
    [InlineData("a.cfg b.cfg", false)]
    public void Command_line_parser_is_skipped_only_if_the_arguments_are_empty_or_a_single_file_path(string arguments, bool isPlain)
    {
        string[] words = arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(isPlain, ServerCommandLine.IsPlain(words));
        if (isPlain)
            Assert.Equal(words.FirstOrDefault(), ServerCommandLine.Build([]).Parse(words).GetValue<string?>("zoo.cfg"));
    }

    [Fact]
    public void Subcommand_name_is_never_mistaken_for_a_configuration_file_path() =>
        Assert.All(ServerCommandLine.Build([]).Subcommands, command => Assert.False(ServerCommandLine.IsPlain([command.Name])));

    [Fact]
    public async Task Version_option_prints_the_version_that_clients_see() => Assert.Equal(ServerVersion.Full, await PrintAsync("--version"));

    [Fact]
    public async Task Runtime_version_option_prints_the_version_of_the_runtime() =>
        Assert.Equal(Environment.Version, Version.Parse(await PrintAsync("--runtime-version")));

    private static async Task<string> PrintAsync(string option)
    {
        StringWriter output = new();
        int code = await ServerCommandLine.Build([]).Parse([option]).InvokeAsync(
            new InvocationConfiguration { Output = output }, TestContext.Current.CancellationToken);
        Assert.Equal(ExitCode.Stopped, code);
        return output.ToString().Trim();
    }
}
