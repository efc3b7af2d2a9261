using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

public sealed class DescriptorTests
{
    private const int Spare = 3;

    [Fact]
    public async Task A_server_that_runs_out_of_file_descriptors_stops_accepting_connections_but_serves_existing_clients()
    {
        await using CoordinationProcess server = await ServerResourceUsage.StartAsync(tickTime: 2000, Cancellation);
        var endpoint = new IPEndPoint(IPAddress.Loopback, server.Port);
        using RawClient early = await RawClient.ConnectAsync(endpoint, 30_000);
        Assert.Equal(ErrorCode.Ok, (await early.CallAsync(OpCode.Create, new CreateRequest("/early", [1], Acl.Open, CreateMode.Persistent))).Header.Error);

        int limit = server.Descriptors() + Spare;
        await LimitAsync(server, $"{limit}:20000");
        List<RawClient> load = [];
        try
        {
            for (int i = 0; i < 10 * Spare; i++)
                load.Add(await RawClient.DialAsync(endpoint));
            await Eventually.HoldsAsync(
                () => server.LogLines().Any(static line => line.Contains("Out of file descriptors", StringComparison.Ordinal)),
                () => server.Describe());

            TimeSpan cpu = server.CpuTime();
            await WriteAsync(server, early);
            TimeSpan used = server.CpuTime() - cpu;
            Assert.True(used < TimeSpan.FromMilliseconds(600), $"{used} of CPU time while accepting was paused");
            Assert.InRange(server.Descriptors(), 0, limit);

            // Once descriptors are available, the waiting connections are served without reconnecting.
            await LimitAsync(server, "20000:20000");
            ConnectResponse late = await load[^1].HandshakeAsync(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
            Assert.NotEqual(0, late.SessionId);
            TestReport.Line($"descriptors: {10 * Spare} connections for {Spare} descriptors; 50 writes served meanwhile, {used.TotalMilliseconds:f0} ms of processor time");
        }
        finally
        {
            load.ForEach(static client => client.Dispose());
        }
    }

    private static async Task WriteAsync(CoordinationProcess server, RawClient client)
    {
        // Runs for at least a second, so that a busy loop would show in the CPU time.
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        try
        {
            for (int i = 0; i < 50; i++)
            {
                Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.SetData, new SetDataRequest("/early", [2], -1))).Header.Error);
                await pace.WaitForNextTickAsync(Cancellation);
            }
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            Assert.Fail($"{e.Message} {server.Describe()}");
        }
    }

    private static async Task LimitAsync(CoordinationProcess server, string limits)
    {
        ProcessResult result = await ProcessRunner.RunAsync("prlimit", ["--pid", $"{server.Process.Id}", $"--nofile={limits}"]);
        Assert.True(result.ExitCode == 0, $"{result}");
    }
}
