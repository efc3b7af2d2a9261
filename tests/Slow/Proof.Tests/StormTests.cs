using System.Diagnostics;
using System.Net;
using Coordination.Proof.Tests.Processes;
using Coordination.Proof.Worker;
using Coordination.Proof.Worker.LoadGenerators;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>Tests load spikes: a change to a znode that thousands of sessions watch, and a mass reconnect.</summary>
public sealed class StormTests
{
    private const int SessionTimeout = 40_000;

    [Fact]
    public async Task Each_change_reaches_every_watcher_while_another_client_keeps_writing()
    {
        await using CoordinationProcess server = await ServerResourceUsage.StartAsync(tickTime: 2000, Cancellation);
        await using var load = WorkerProcess.Start(
            "watch", $"server={server.ConnectionString}", $"count={WorkloadSizes.StormSessions}", $"session-timeout={SessionTimeout}", "path=/storm");
        await load.Process.WaitForLineAsync(static line => line.TrimEnd() == Storms.ReadyLine, Hang.Limit, Cancellation);

        using RawClient writer = await RawClient.ConnectAsync(Endpoint(server), SessionTimeout);
        await writer.CallAsync(OpCode.Create, new CreateRequest("/storm", [1], Acl.Open, CreateMode.Persistent));
        await Eventually.HoldsAsync(() => Delivered(load).Length >= 1, () => load.Process.Error);
        Summary alone = await WriteAsync(server, TimeSpan.FromSeconds(1), Cancellation);
        using var machine = new StallGauge();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        Task<Summary> others = WriteAsync(server, Timeout.InfiniteTimeSpan, stop.Token);
        List<double> deliveries = [];
        for (int storm = 1; storm <= WorkloadSizes.Storms; storm++)
        {
            TimeSpan started = BootClock.Now;
            await writer.CallAsync(OpCode.SetData, new SetDataRequest("/storm", [2], -1));
            int number = storm;
            await Eventually.HoldsAsync(() => Delivered(load).Length > number, () => load.Process.Error);
            deliveries.Add((Delivered(load)[storm] - started).TotalMilliseconds);
            await Task.Delay(TimeSpan.FromMilliseconds(500), Cancellation);
        }

        await stop.CancelAsync();
        Summary writes = await others;
        TestReport.Line(
            $"watch storm: {WorkloadSizes.StormSessions} watchers, the last notified after {Summary.Of(deliveries)}; writes of others {writes}, before that {alone};"
            + $" the machine stalls up to {machine.Longest.TotalMilliseconds:f0} ms");
        Assert.Equal(WorkloadSizes.Storms + 1, Delivered(load).Length);
        Assert.True(writes.Count >= WorkloadSizes.Storms, $"{writes}");
    }

    [Fact]
    public async Task All_sessions_reconnect_after_a_restart_and_none_is_lost()
    {
        await using CoordinationProcess server = await ServerResourceUsage.StartAsync(tickTime: 2000, Cancellation);
        await using var load = WorkerProcess.Start(
            "return", $"server={server.ConnectionString}", $"count={WorkloadSizes.StormSessions}", $"session-timeout={SessionTimeout}");
        await load.Process.WaitForLineAsync(static line => line.TrimEnd() == Storms.ReadyLine, Hang.Limit, Cancellation);

        await server.KillAsync();
        await server.RestartAsync(Cancellation);
        TimeSpan serving = BootClock.Now;
        await load.Process.WaitForLineAsync(
            static line => line.StartsWith(Storms.ReturnedPrefix, StringComparison.Ordinal), Hang.Limit, Cancellation);
        long[] returned = Numbers(load, Storms.ReturnedPrefix).Single();
        TimeSpan took = TimeSpan.FromTicks(returned[2]) - serving;

        TestReport.Line($"session storm: {returned[0]} sessions reconnected within {took.TotalSeconds:f2} s, {returned[1]} were lost");
        Assert.Equal((WorkloadSizes.StormSessions, 0), (returned[0], returned[1]));
        await Task.Delay(TimeSpan.FromSeconds(3), Cancellation);
        Assert.DoesNotContain(server.LogLines(), static line => line.Contains("expired", StringComparison.Ordinal));
    }

    private static async Task<Summary> WriteAsync(CoordinationProcess server, TimeSpan length, CancellationToken stop)
    {
        using RawClient other = await RawClient.ConnectAsync(Endpoint(server), SessionTimeout);
        await other.CallAsync(OpCode.Create, new CreateRequest("/other", [1], Acl.Open, CreateMode.Persistent));
        List<double> latencies = [];
        long started = Stopwatch.GetTimestamp();
        while (!stop.IsCancellationRequested && (length == Timeout.InfiniteTimeSpan || Stopwatch.GetElapsedTime(started) < length))
        {
            long sent = Stopwatch.GetTimestamp();
            Assert.Equal(ErrorCode.Ok, (await other.CallAsync(OpCode.SetData, new SetDataRequest("/other", [2], -1))).Header.Error);
            latencies.Add(Stopwatch.GetElapsedTime(sent).TotalMilliseconds);
            await Task.Delay(1, CancellationToken.None);
        }

        return Summary.Of(latencies);
    }

    private static TimeSpan[] Delivered(WorkerProcess load) =>
        [.. Numbers(load, Storms.DeliveredPrefix).Select(static numbers => TimeSpan.FromTicks(numbers[0]))];

    private static IEnumerable<long[]> Numbers(WorkerProcess load, string prefix)
    {
        string output = load.Process.Output;
        return output[..(output.LastIndexOf('\n') + 1)].Split('\n')
            .Where(line => line.StartsWith(prefix, StringComparison.Ordinal))
            .Select(line => Array.ConvertAll(line[prefix.Length..].Trim().Split(' '), long.Parse));
    }

    private static IPEndPoint Endpoint(CoordinationProcess server) => new(IPAddress.Loopback, server.Port);
}
