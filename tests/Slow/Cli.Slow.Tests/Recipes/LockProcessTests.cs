using System.Globalization;
using Coordination.Cli.Recipes;
using Coordination.Cli.Tests;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Recipes;

/// <summary>Runs <c>coordination lock</c> as a process, with shell scripts as its commands.</summary>
public sealed class LockProcessTests : IAsyncLifetime
{
    /// <summary>
    /// Prints the process IDs of the shell, a child process, and an orphan in its own Unix session. The last two ignore SIGTERM.
    /// </summary>
    private const string StubbornFamily = """
        trap '' TERM
        orphan=$(setsid env -i sleep 600 >/dev/null 2>&1 & echo $!)
        sleep 600 &
        trap 'echo terminated; exit 3' TERM
        echo "ids $$ $! $orphan"
        wait
        """;

    private readonly TempDirectory _directory = new();
    private EmbeddedServer _server = null!;
    private CoordinationClient _client = null!;

    private IDistributedLock Job => _client.CreateLockProvider().CreateLock("job");

    public async ValueTask InitializeAsync()
    {
        _server = await EmbeddedServer.StartAsync();
        _client = CoordinationClient.Create(_server.ConnectionString, static options =>
            options.SessionTimeout = options.OperationTimeout = TimeSpan.FromMinutes(1));
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task The_lock_command_gives_its_child_the_arguments_standard_IO_and_fencing_token_and_returns_the_childs_exit_code()
    {
        await using RunningProcess tool = Start(
            """echo "token $COORDINATION_FENCING_TOKEN"; read -r line; printf '[%s]' "$line" "$@"; yes | head -n 1; exit 42""",
            arguments: ["--json", "--", "a  b", "", "@file", "--help"]);
        string token = await tool.WaitForLineAsync(static line => line.StartsWith("token", StringComparison.Ordinal), Hang.Limit);
        Assert.Equal($"token {(await Job.InspectAsync()).Holder!.FencingToken}", token);

        await tool.WriteInputAsync("input\n");
        await tool.WaitForExitAsync().WaitAsync(Hang.Limit);

        Assert.Equal((42, $"{token}\n[input][--json][--][a  b][][@file][--help]y", ""), (tool.ExitCode, tool.Output.TrimEnd(), tool.Error));
        Assert.Null((await Job.InspectAsync()).Holder);
    }

    [Theory]
    [InlineData("exit 42", 42)]
    [InlineData("kill -KILL $$", 137)]
    [InlineData("kill -TERM 0", 143)]
    [InlineData("exec setsid sh -c 'exit 42'", 42)]
    [InlineData("exec timeout 600 sh -c 'exit 42'", 42)]
    public async Task An_unused_server_needs_no_option_and_the_tool_returns_how_the_command_ended(string script, int exitCode)
    {
        await using RunningProcess tool = Start(script);
        await tool.WaitForExitAsync().WaitAsync(Hang.Limit);

        Assert.Equal((exitCode, ""), (tool.ExitCode, tool.Error));
        Assert.Null((await Job.InspectAsync()).Holder);
    }

    [Fact]
    public async Task The_exit_code_is_known_even_if_the_caller_ignores_SIGCHLD()
    {
        await using RunningProcess tool = Start("exit 42", launcher: ["setsid", "env", "--ignore-signal=CHLD"]);
        await tool.WaitForExitAsync().WaitAsync(Hang.Limit);

        Assert.Equal((42, ""), (tool.ExitCode, tool.Error));
    }

    [Fact]
    public async Task A_script_without_an_interpreter_line_is_reported_and_releases_the_lock()
    {
        LinuxOnly.Require();
        string file = _directory.Combine("job.sh");
        await File.WriteAllTextAsync(file, "exit 0\n");
        await ProcessRunner.CheckAsync("chmod", ["+x", file], new(), Cancellation);

        await using RunningProcess tool = RunningProcess.Start("setsid", [.. ToolLine(_server.ConnectionString), file], Options());
        await tool.WaitForExitAsync().WaitAsync(Hang.Limit);

        Assert.Equal(ProgramSearch.CannotRun, tool.ExitCode);
        Assert.Contains("#!/bin/sh", tool.Error, StringComparison.Ordinal);
        Assert.Null((await Job.InspectAsync()).Holder);
    }

    [Fact]
    public async Task On_a_terminal_the_command_can_read_from_it()
    {
        LinuxOnly.Require();
        string line = string.Join(' ', ToolLine(_server.ConnectionString).Select(static word => $"'{word}'"));
        const string Command = """sh -c 'echo ready; read -r line </dev/tty; exit "$line"' </dev/null""";

        await using RunningProcess terminal = RunningProcess.Start("script", ["-qec", $"{line} {Command}", "/dev/null"], Options());
        await terminal.WaitForTextAsync("ready", Hang.Limit);
        await terminal.WriteInputAsync("42\n");
        await terminal.WaitForExitAsync().WaitAsync(Hang.Limit);

        Assert.Equal(42, terminal.ExitCode);
    }

    [Fact]
    public async Task An_interrupt_reaches_the_program_that_a_script_waits_for()
    {
        await using RunningProcess tool = Start(
            """trap 'exit 7' INT; sh -c 'echo "ids $$"; exec sleep 600'; exit 1""", launcher: ["setsid", "env", "--default-signal=INT"]);
        int[] ids = await IdsAsync(tool);

        tool.Signal(PosixSignalNumber.Interrupt);
        await tool.WaitForExitAsync().WaitAsync(Hang.Limit);

        Assert.Equal(7, tool.ExitCode);
        Assert.DoesNotContain(ids, IsRunning);
    }

    [Fact]
    public async Task The_lock_command_forwards_a_signal_to_its_child_process_and_holds_the_lock_until_the_child_exits()
    {
        await using RunningProcess tool = Start("trap 'echo cleaning; read -r line; exit 7' TERM; sleep 600 & echo \"ids $!\"; wait");
        int[] ids = await IdsAsync(tool);

        tool.Signal(PosixSignalNumber.Terminate);
        await tool.WaitForTextAsync("cleaning", Hang.Limit);
        Assert.Null(await Job.TryAcquireAsync());
        await tool.WriteInputAsync("\n");

        await using IDistributedLockHandle next = await Job.AcquireAsync(Hang.Limit);
        Assert.DoesNotContain(ids, IsRunning);
        await tool.WaitForExitAsync().WaitAsync(Hang.Limit);
        Assert.Equal(7, tool.ExitCode);
    }

    [Fact]
    public async Task Deleting_the_lock_znode_stops_the_command_and_all_its_descendant_processes()
    {
        await using RunningProcess tool = Start(StubbornFamily);
        int[] ids = await IdsAsync(tool);

        await _client.DeleteAsync((await Job.InspectAsync()).Holder!.Path);
        await tool.WaitForExitAsync().WaitAsync(Hang.Limit);

        Assert.Equal(ExitCodes.LockLost, tool.ExitCode);
        Assert.Contains("terminated", tool.Output, StringComparison.Ordinal);
        Assert.Contains("Lost the lock 'job'", tool.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(ids, IsRunning);
    }

    [Fact]
    public async Task The_child_process_of_a_disconnected_lock_holder_ends_before_the_next_holder_starts()
    {
        await using var proxy = FaultProxy.Start(_server.ConnectionString);
        await using RunningProcess tool = Start(StubbornFamily, proxy.ConnectionString);
        int[] ids = await IdsAsync(tool);

        proxy.BlackHole();
        await using IDistributedLockHandle next = await Job.AcquireAsync(Hang.Limit);

        Assert.DoesNotContain(ids, IsRunning);
        await tool.WaitForExitAsync().WaitAsync(Hang.Limit);
        Assert.Equal(ExitCodes.LockLost, tool.ExitCode);
    }

    /// <summary>The tool leads its session under systemd, and is a child of a shell under cron. <c>timeout</c> starts its own process group.</summary>
    [Theory]
    [Trait("Category", "Gate")]
    [InlineData("exec", "")]
    [InlineData("", "")]
    [InlineData("exec", "timeout 600")]
    public async Task A_command_and_its_children_end_with_a_killed_tool_while_the_lock_is_still_held(string exec, string wrapper)
    {
        const string Work = """trap "" TERM HUP IO; sleep 600 & echo "ids $$ $! $1 $BYSTANDER"; wait""";
        await using RunningProcess caller = Start(
            $"""trap 'exec {wrapper} sh -c "$1" sh $PPID' USR1; echo "tool $PPID"; while :; do sleep 0.05; done""",
            arguments: [Work],
            launcher: ["setsid", "sh", "-c", $"""sleep 600 >/dev/null 2>&1 & export BYSTANDER=$!; {exec} "$@"; exit""", "sh"]);
        string started = await caller.WaitForLineAsync(static line => line.StartsWith("tool ", StringComparison.Ordinal), Hang.Limit);

        // The tool forwards a signal only after it has finished starting the command.
        Posix.Send(int.Parse(started[5..], CultureInfo.InvariantCulture), Posix.UserSignals[0]);
        int[] ids = await IdsAsync(caller);
        try
        {
            Posix.Send(ids[2], Posix.Kill);

            await Eventually.HoldsAsync(() => !ids[..3].Any(IsRunning), static () => "a process has outlived the tool");
            Assert.NotNull((await Job.InspectAsync()).Holder);
            Assert.True(IsRunning(ids[3]));
        }
        finally
        {
            foreach (int id in ids.Where(IsRunning))
                Posix.Send(id, Posix.Kill);
        }
    }

    [Fact]
    public async Task A_command_outlives_the_tools_threads_and_its_background_process_outlives_the_tool()
    {
        await using RunningProcess tool = Start(
            """sleep 600 >/dev/null 2>&1 & echo "ids $$ $!"; read -r line; ls /proc/$$/fd; exit 42""", retiresThreads: true);
        int[] ids = await IdsAsync(tool);
        try
        {
            // Once the thread that started the command has ended, Linux lists the command as a child of the main thread.
            await Eventually.HoldsAsync(
                () => File.ReadAllText($"/proc/{tool.Id}/task/{tool.Id}/children").Split(' ').Contains($"{ids[0]}"),
                static () => "the thread that started the command is still running");
            await tool.WriteInputAsync("\n");
            await tool.WaitForExitAsync().WaitAsync(Hang.Limit);

            Assert.Equal(42, tool.ExitCode);
            string withoutTool = await ProcessRunner.CheckAsync("sh", ["-c", "ls /proc/$$/fd; exit"], new(), Cancellation);
            Assert.Equal(withoutTool.TrimEnd(), tool.Output.TrimEnd().Split('\n', 2)[1]);
            Assert.True(IsRunning(ids[1]));
        }
        finally
        {
            Posix.Send(ids[1], Posix.Kill);
        }
    }

    private static bool IsRunning(int id)
    {
        try
        {
            return File.ReadAllText($"/proc/{id}/stat").Split(") ")[^1][0] is not ('Z' or 'X');
        }
        catch (IOException)
        {
            return false;
        }
    }

    private static async Task<int[]> IdsAsync(RunningProcess tool)
    {
        string line = await tool.WaitForLineAsync(static line => line.StartsWith("ids ", StringComparison.Ordinal), Hang.Limit);
        int[] ids = [.. line.Split(' ').Skip(1).Select(static id => int.Parse(id, CultureInfo.InvariantCulture))];
        Assert.All(ids, static id => Assert.True(IsRunning(id)));
        return ids;
    }

    private static string[] ToolLine(string server) => [ToolProgram.Executable, "lock", "job", "--server", server, "--connect-timeout", "60s", "--"];

    /// <summary>Starts the tool through <c>setsid</c>, so that it has no terminal even if the tests have one.</summary>
    private RunningProcess Start(
        string script, string? server = null, string[]? arguments = null, bool retiresThreads = false, string[]? launcher = null)
    {
        LinuxOnly.Require();
        string[] line = [.. launcher ?? ["setsid"], .. ToolLine(server ?? _server.ConnectionString), "sh", "-c", script, "sh", .. arguments ?? []];
        return RunningProcess.Start(line[0], line[1..], Options(retiresThreads));
    }

    private ProcessOptions Options(bool retiresThreads = false) => new()
    {
        WorkingDirectory = _directory.Path,
        Environment = new Dictionary<string, string?> { ["HOME"] = _directory.Path, ["DOTNET_ThreadPool_ThreadTimeoutMs"] = retiresThreads ? "10" : null },
    };
}
