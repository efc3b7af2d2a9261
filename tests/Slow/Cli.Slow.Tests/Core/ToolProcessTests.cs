using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Core;

/// <summary>Tests CLI behavior that needs a real process: signals, pipes and a terminal.</summary>
public sealed class ToolProcessTests
{
    // Runs the CLI's shell on a pseudo-terminal. Each step waits for the expected output and then sends keystrokes.
    private const string Typist = """
        import os, pty, signal, sys
        pid, terminal = pty.fork()
        if pid == 0:
            # A test run in the background passes on an ignored SIGINT, for which .NET installs no handler.
            signal.signal(signal.SIGINT, signal.SIG_DFL)
            os.execv(sys.argv[1], [sys.argv[1], "shell"])
        steps = [
            ("/> ", "cd /m\t\r"), ("/my app> ", "get g\t\r"), ("\\x1b[31mred", ""), ("app> ", "\x1b[A\r"), ("\\x1b[31mred", ""),
            ("app> ", "watch .\r"), ("Watching", "\x03"), ("app> ", "rm -r .\r"), ("[y/N]", "n\r"), ("Declined", ""),
            ("app> ", "create né"), ("create né", "\x1b[Dx\r"), ("/my app/nxé", ""), ("app> ", "\x04"),
        ]
        seen = b""
        for text, keys in steps:
            while text.encode() not in seen:
                chunk = os.read(terminal, 4096)
                os.write(1, chunk)
                seen += chunk
            seen = seen.split(text.encode(), 1)[1]
            os.write(terminal, keys.encode())
        sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
        """;

    private static readonly string Program = ToolProgram.Executable;

    [Fact]
    public async Task The_interactive_shell_supports_tab_completion_and_history_and_survives_Ctrl_C()
    {
        Peers.Require(Peer.Kazoo);
        await using TestTool tool = await TestTool.StartAsync();
        await tool.SucceedAsync("create", "-p", "/my app/größe", "\u001b[31mred");

        ProcessResult result = await ProcessRunner.RunAsync(Peers.Python, ["-c", Typist, Program], OptionsOf(tool));

        Assert.True(result.ExitCode == 0, result.Everything);
        Assert.DoesNotContain("\u001b[31m", result.Output, StringComparison.Ordinal);
        Assert.Equal(["größe", "nxé"], (await tool.SucceedAsync("ls", "/my app")).Lines);
    }

    [Fact]
    public async Task The_watch_command_exits_without_an_error_when_its_output_is_closed()
    {
        await using TestTool tool = await TestTool.StartAsync();
        const string Script = "\"$0\" watch /zookeeper --initial | head -1; exit ${PIPESTATUS[0]}";

        ProcessResult result = await ProcessRunner.RunAsync("bash", ["-c", Script, Program], OptionsOf(tool));

        Assert.Equal((ExitCodes.OutputClosed, "exists /zookeeper"), (result.ExitCode, result.Output.Trim()));
        Assert.DoesNotContain("error", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SIGTERM_ends_a_shell_that_reads_from_a_pipe_and_closes_its_session()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await using RunningProcess shell = RunningProcess.Start(Program, ["shell"], OptionsOf(tool));
        await shell.WriteInputAsync("create -e /mine\nwatch /mine\n");
        await shell.WaitForTextAsync("Watching", Hang.Limit);

        Assert.True(await shell.StopAsync(Hang.Limit));

        Assert.Equal(ExitCodes.Interrupted, shell.ExitCode);
        await tool.Client.WaitUntilDeletedAsync("/mine").AsTask().WaitAsync(Hang.Limit);
    }

    private static ProcessOptions OptionsOf(TestTool tool) => new()
    {
        Timeout = Hang.Limit,
        WorkingDirectory = tool.Directory.Path,
        Environment = new Dictionary<string, string?>(tool.Variables.Select(static v => new KeyValuePair<string, string?>(v.Key, v.Value)))
        {
            ["COORDINATION_CONFIG_DIR"] = tool.Directory.Combine("settings"),
            ["TERM"] = "xterm",
        },
    };
}
