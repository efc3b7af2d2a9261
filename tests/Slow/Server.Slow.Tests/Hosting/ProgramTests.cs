using System.Net;
using System.Text.RegularExpressions;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting;

public sealed partial class ProgramTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task SIGTERM_closes_a_thousand_idle_connections_and_exits_with_code_0()
    {
        (RunningProcess process, IPEndPoint endpoint) = await StartAsync("maxClientCnxns=0");
        await using RunningProcess server = process;
        List<RawClient> clients = [];
        for (int i = 0; i < 1000; i++)
            clients.Add(await RawClient.ConnectAsync(endpoint, 30_000));

        Assert.True(await server.StopAsync(Hang.Limit));
        Assert.Equal(0, server.ExitCode);
        foreach (RawClient client in clients)
        {
            Assert.Null(await client.ReadFrameAsync());
            client.Dispose();
        }
    }

    [Fact]
    public async Task Every_acknowledged_write_survives_kill_9()
    {
        int acknowledged = 0;
        for (int round = 0; round < 4; round++)
        {
            (RunningProcess process, IPEndPoint endpoint) = await StartAsync();
            await using RunningProcess server = process;
            using RawClient client = await RawClient.ConnectAsync(endpoint, 30_000);
            for (int i = 0; i < acknowledged; i++)
                Assert.NotNull(await client.ReadAsync($"/n{i:d6}"));

            int target = acknowledged + 50 + (round * 37);
            while (acknowledged < target)
            {
                ErrorCode error = (await client.CreateAsync($"/n{acknowledged:d6}", [1])).Header.Error;

                // The write that was in flight at the last kill has an unknown outcome, so its znode may exist.
                Assert.True(error is ErrorCode.Ok or ErrorCode.NodeExists, $"{error}");
                acknowledged++;
            }

            await client.SendAsync(OpCode.Create, RawRequests.Create($"/n{acknowledged:d6}", [1]));
            server.Signal(PosixSignalNumber.Kill);
            await server.WaitForExitAsync(TestContext.Current.CancellationToken);
        }
    }

    [Fact]
    public async Task A_second_server_on_the_same_data_directory_reports_the_owning_process_and_exits_with_code_3()
    {
        (RunningProcess process, _) = await StartAsync();
        await using RunningProcess first = process;
        await using RunningProcess second = Run(WriteConfiguration(""));
        await second.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        Assert.Equal(3, second.ExitCode);
        Assert.Contains($"{first.Id}", second.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("tickTime=never", 2)]
    [InlineData("server.1=a:1:2\nserver.2=a:1:3", 2)]
    [InlineData("clientPortAddress=192.0.2.77", 5)]
    public async Task A_server_that_cannot_start_prints_an_error_and_exits_with_the_code_for_that_failure(string line, int code)
    {
        await using RunningProcess server = Run(WriteConfiguration(line));
        await server.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        Assert.True(server.ExitCode == code, $"{server.ExitCode}\n{server.Error}");
        Assert.NotEmpty(server.Error);
    }

    [Fact]
    public async Task A_damaged_log_exits_with_code_4_and_is_named_in_the_error()
    {
        (RunningProcess process, IPEndPoint endpoint) = await StartAsync();
        await using (RunningProcess server = process)
        {
            using RawClient client = await RawClient.ConnectAsync(endpoint, 30_000);
            for (int i = 0; i < 20; i++)
                await client.CreateAsync($"/n{i}", new byte[100]);
            server.Signal(PosixSignalNumber.Kill);
            await server.WaitForExitAsync(TestContext.Current.CancellationToken);
        }

        string log = Directory.EnumerateFiles(_directory.Combine("data/version-2"), "log.*").Single();
        byte[] bytes = await File.ReadAllBytesAsync(log, TestContext.Current.CancellationToken);
        bytes[500] ^= 0xff;
        await File.WriteAllBytesAsync(log, bytes, TestContext.Current.CancellationToken);

        await using RunningProcess again = Run(WriteConfiguration(""));
        await again.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        Assert.Equal(4, again.ExitCode);
        Assert.Contains(log, again.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_server_reserves_file_descriptors_for_new_log_files_during_a_connection_flood()
    {
        if (!OperatingSystem.IsLinux())
            return;

        (RunningProcess process, IPEndPoint endpoint) = await StartAsync("maxClientCnxns=0\nsnapCount=20", descriptors: 250);
        await using RunningProcess server = process;
        using RawClient client = await RawClient.ConnectAsync(endpoint, 30_000);
        List<RawClient> outsiders = [];
        for (int i = 0; i < 300; i++)
        {
            try
            {
                outsiders.Add(await RawClient.DialAsync(endpoint));
            }
            catch (System.Net.Sockets.SocketException)
            {
                // The server rejected the connection.
            }
        }

        // These writes create several logs and snapshots.
        for (int i = 0; i < 100; i++)
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync($"/n{i}", [1])).Header.Error);
        outsiders.ForEach(static outsider => outsider.Dispose());
        Assert.True(await server.StopAsync(Hang.Limit));
        Assert.Equal(0, server.ExitCode);
    }

    /// <summary>An environment variable makes the runtime behave as if the kernel had no IPv6.</summary>
    [Fact]
    public async Task Without_IPv6_the_server_listens_on_all_IPv4_interfaces()
    {
        if (!OperatingSystem.IsLinux())
            return;

        string file = _directory.Combine("zoo.cfg");
        await File.WriteAllTextAsync(file, $"clientPort=0\ndataDir={_directory.Combine("data")}\n", TestContext.Current.CancellationToken);
        await using RunningProcess server = RunningProcess.Start("env", ["DOTNET_SYSTEM_NET_DISABLEIPV6=1", .. ServerProgram.Command, file]);
        string serving = await server.WaitForLineAsync(
            text => text.Contains("Serving ", StringComparison.Ordinal), Hang.Limit, TestContext.Current.CancellationToken);
        Assert.Contains("Serving 0.0.0.0:", serving, StringComparison.Ordinal);
    }

    private static RunningProcess Run(string configuration, int? descriptors = null)
    {
        string[] command = [.. ServerProgram.Command, configuration];
        return descriptors is { } count
            ? RunningProcess.Start("/bin/sh", ["-c", $"ulimit -n {count}; exec \"$0\" \"$@\"", .. command])
            : RunningProcess.Start(command[0], command[1..]);
    }

    private async Task<(RunningProcess Process, IPEndPoint Endpoint)> StartAsync(string line = "", int? descriptors = null)
    {
        RunningProcess process = Run(WriteConfiguration(line), descriptors);
        string serving = await process.WaitForLineAsync(
            text => text.Contains("Serving ", StringComparison.Ordinal), Hang.Limit, TestContext.Current.CancellationToken);
        return (process, IPEndPoint.Parse(Endpoint().Match(serving).Groups["endpoint"].Value));
    }

    private string WriteConfiguration(string line)
    {
        string file = _directory.Combine("zoo.cfg");
        File.WriteAllText(file, $"clientPort=0\nclientPortAddress=127.0.0.1\ntickTime=2000\npreAllocSize=64\ndataDir={_directory.Combine("data")}\n{line}\n");
        return file;
    }

    [GeneratedRegex(@"Serving (?<endpoint>[0-9.:]+),", RegexOptions.ExplicitCapture, 5000)]
    private static partial Regex Endpoint();
}
