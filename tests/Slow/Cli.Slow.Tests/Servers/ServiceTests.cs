using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Servers;

/// <summary>Runs the server program and <c>coordination serve</c> as systemd does, and in a terminal.</summary>
public sealed class ServiceTests : IDisposable
{
    private const string Started = "Coordination.Server[100]";
    private const string Standalone = "zoo.cfg";

    private readonly TempDirectory _directory = new();

    public ServiceTests() => File.WriteAllText(
        _directory.Combine(Standalone), "clientPort=0\nclientPortAddress=127.0.0.1\npreAllocSize=64\ndataDir=data\nforceSync=no\n");

    public static TheoryData<string> Programs => ["server", "tool"];

    public void Dispose() => _directory.Dispose();

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task A_member_that_runs_as_a_service_logs_SIGHUP_and_keeps_running(string program)
    {
        await using RunningProcess member = StartService([.. CommandOf(program), await InitAsync()]);
        await member.WaitForTextAsync(Started, Hang.Limit, Cancellation);

        member.Signal(PosixSignalNumber.HangUp);
        await member.WaitForTextAsync("[120] Ignored SIGHUP", Hang.Limit, Cancellation);

        Assert.False(member.HasExited);
        Assert.True(await member.StopAsync(Hang.Limit));
        Assert.Equal(0, member.ExitCode);
    }

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task A_server_stops_gracefully_when_its_terminal_closes_even_if_its_streams_are_redirected(string program)
    {
        string log = _directory.Combine("log");
        await File.WriteAllTextAsync(log, "", Cancellation);
        await InTerminalAsync($"{Quoted(program)} </dev/null >log 2>&1", async (terminal, server) =>
        {
            await Eventually.HoldsAsync(() => Log().Contains(Started, StringComparison.Ordinal), Log);
            terminal.Signal(PosixSignalNumber.Kill);
            await Eventually.HoldsAsync(() => HasEnded(server), Log);
        });

        Assert.Contains("[121] Stopping on SIGHUP", Log(), StringComparison.Ordinal);
        Assert.Contains("[101] Stopped", Log(), StringComparison.Ordinal);

        string Log() => File.ReadAllText(log);
    }

    [Theory]
    [MemberData(nameof(Programs))]
    public Task A_server_that_writes_to_its_terminal_ends_when_the_terminal_closes(string program) =>
        InTerminalAsync(Quoted(program), async (terminal, server) =>
        {
            await terminal.WaitForTextAsync(Started, Hang.Limit, Cancellation);
            terminal.Signal(PosixSignalNumber.Kill);
            await Eventually.HoldsAsync(() => HasEnded(server), () => terminal.Output);
        });

    [Fact]
    public Task Under_nohup_the_kernel_still_discards_SIGHUP() =>
        InTerminalAsync($"nohup {Quoted("server")} >/dev/null", static async (_, server) =>
        {
            // The server has registered its handlers by the time it creates its data directory.
            await Eventually.HoldsAsync(() => Directory.Exists($"/proc/{server.Id}/cwd/data"), static () => "The server has not started.");
            string ignored = File.ReadLines($"/proc/{server.Id}/status").Single(static line => line.StartsWith("SigIgn:", StringComparison.Ordinal));
            Assert.Equal(1UL, ulong.Parse(ignored.Split('\t')[1], NumberStyles.HexNumber, CultureInfo.InvariantCulture) & 1);
        });

    [Theory]
    [InlineData("server", false)]
    [InlineData("tool", true)]
    public async Task A_member_without_a_quorum_reports_ready_and_one_with_an_invalid_setting_does_not(string program, bool isAbstract)
    {
        string address = isAbstract ? $"@coordination-{Guid.NewGuid():N}" : _directory.Combine("notify");
        using Socket systemd = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        systemd.Bind(new UnixDomainSocketEndPoint(address.Replace('@', '\0')));
        string[] command = [.. CommandOf(program), await InitAsync()];

        await using RunningProcess invalid = StartService([.. command, "-DtickTime=never"], ("NOTIFY_SOCKET", address));
        await invalid.WaitForExitAsync(Cancellation).WaitAsync(Hang.Limit, Cancellation);
        Assert.Equal((2, 0), (invalid.ExitCode, systemd.Available));

        // The server notifies before it acts on SIGTERM, so the message must be there once it has exited.
        await using RunningProcess member = StartService(command, ("NOTIFY_SOCKET", address));
        await member.WaitForTextAsync(Started, Hang.Limit, Cancellation);
        Assert.True(await member.StopAsync(Hang.Limit));
        Assert.NotEqual(0, systemd.Available);
        byte[] message = new byte[64];
        Assert.Equal("READY=1", Encoding.UTF8.GetString(message, 0, await systemd.ReceiveAsync(message.AsMemory(), Cancellation)));
    }

    [Fact]
    public async Task Inherited_variables_of_systemd_neither_stop_the_server_nor_change_its_log_format()
    {
        await using RunningProcess server = StartService(
            [.. CommandOf("server"), Standalone], ("NOTIFY_SOCKET", _directory.Combine("missing")), ("JOURNAL_STREAM", "8:1"));
        await server.WaitForTextAsync("[122] Cannot tell systemd", Hang.Limit, Cancellation);

        Assert.True(await server.StopAsync(Hang.Limit));
        Assert.Equal(0, server.ExitCode);
        Assert.DoesNotMatch("(?m)^<", server.Output);
    }

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task Messages_reach_the_journal_with_their_priority(string program)
    {
        Assert.Matches("^<3>.*tickTime", await ReadJournalAsync([.. CommandOf(program), Standalone, "-DtickTime=never"]));

        string journal = await ReadJournalAsync([.. CommandOf(program), Standalone]);
        Assert.Matches(@"(?m)^<4>\S+ \S+ warn: ", journal);
        Assert.Matches(@"(?m)^<6>\S+ \S+ info: ", journal);
    }

    [Fact]
    public void The_unit_waits_for_the_notification_without_a_timeout()
    {
        string[] unit = File.ReadAllLines(RepositoryRoot.Combine("deploy", "systemd", "coordination.service"));

        Assert.Contains("Type=notify", unit, StringComparer.Ordinal);
        Assert.Contains("TimeoutStartSec=infinity", unit, StringComparer.Ordinal);
    }

    private static string[] CommandOf(string program) => program == "tool" ? [ToolProgram.Executable, "serve"] : [.. ServerProgram.Command];

    private static string Quoted(string program) => string.Join(' ', CommandOf(program).Append(Standalone).Select(static word => $"'{word}'"));

    /// <summary>An orphan stays listed as a zombie if the first process of a container does not reap it.</summary>
    private static bool HasEnded(Process process)
    {
        try
        {
            return File.ReadAllText($"/proc/{process.Id}/stat").Contains(") Z ", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return true;
        }
    }

    /// <summary>Runs <c>init</c>, and returns the first member's file.</summary>
    private async Task<string> InitAsync()
    {
        static string Ports() => string.Join(',', LoopbackPort.Free(3));
        await ProcessRunner.CheckAsync(
            ToolProgram.Executable, ["init", "--client-port", Ports(), "--quorum-port", Ports(), "--election-port", Ports(), "--admin-port", Ports()],
            new() { WorkingDirectory = _directory.Path }, Cancellation);
        return "ensemble/member-1/zoo.cfg";
    }

    /// <summary>Starts a command in its own session, without a terminal, and with the default action for SIGHUP.</summary>
    private RunningProcess StartService(string[] command, params (string Name, string Value)[] variables) => RunningProcess.Start(
        "setsid", ["env", "--default-signal=HUP", .. variables.Select(static variable => $"{variable.Name}={variable.Value}"), .. command],
        new() { WorkingDirectory = _directory.Path });

    /// <summary>Runs a command in a pseudoterminal, which closes when the first argument of <paramref name="test"/> is killed.</summary>
    private async Task InTerminalAsync(string command, Func<RunningProcess, Process, Task> test)
    {
        await using RunningProcess terminal = StartService(["script", "-qc", $"echo pid $$; exec {command}", "/dev/null"], ("SHELL", "/bin/sh"));
        string line = await terminal.WaitForLineAsync(static text => text.StartsWith("pid ", StringComparison.Ordinal), Hang.Limit, Cancellation);
        using var server = Process.GetProcessById(int.Parse(line[4..], CultureInfo.InvariantCulture));
        try
        {
            await test(terminal, server);
        }
        finally
        {
            if (!HasEnded(server))
                server.Kill();
        }
    }

    /// <summary>Connects both output streams to one socket, as systemd does, and reads until the server has started or exited.</summary>
    private async Task<string> ReadJournalAsync(string[] command)
    {
        using TcpListener journal = new(IPAddress.Loopback, 0);
        journal.Start();
        string connect = $"exec >/dev/tcp/127.0.0.1/{((IPEndPoint)journal.LocalEndpoint).Port} 2>&1";
        await using RunningProcess server = StartService(
            ["bash", "-c", $"{connect}; export JOURNAL_STREAM=$(stat -L -c %d:%i /proc/$$/fd/1); exec \"$@\"", "bash", .. command]);
        using TcpClient connection = await journal.AcceptTcpClientAsync(Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);
        using StreamReader reader = new(connection.GetStream());
        StringBuilder text = new();
        while (await reader.ReadLineAsync(Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation) is { } line)
        {
            text.Append(line).Append('\n');
            if (line.Contains(Started, StringComparison.Ordinal))
                break;
        }

        return text.ToString();
    }
}
