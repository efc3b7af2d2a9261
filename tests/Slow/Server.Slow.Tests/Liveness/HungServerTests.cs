using System.Net;
using Coordination.Protocol;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>Tests the real time limits of the server program's watchdog. It mostly waits, so it runs beside other tests.</summary>
public sealed class HungServerTests : IDisposable
{
    private const string LoopThread = "Coordination replica";

    /// <summary>Longer than the 60 s after which a hung server exits.</summary>
    private static readonly TimeSpan Stall = TimeSpan.FromSeconds(68);

    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(30);

    private readonly StuckThreads _threads = new();

    public void Dispose() => _threads.Dispose();

    [Fact]
    public async Task Server_exits_only_if_it_cannot_work()
    {
        await _threads.BuildAsync();
        await Scenarios.RunAsync(
            ("hung leader", HungLeaderExitsAndRejoinsAsync),
            ("hung while idle", () => WithServerAsync(HungLoopExitsAsync)),
            ("SIGTERM while hung", () => WithServerAsync(HungLoopObeysSigtermAsync)),
            ("failure with a stuck disk call", () => WithServerAsync(FailedServerExitsAsync)),
            ("pause", () => WithServerAsync(PauseIsSurvivedAsync)),
            ("stalled fsync", () => WithServerAsync(StalledFsyncIsSurvivedAsync)),
            ("slow snapshot load", () => WithServerAsync(SlowLoadIsSurvivedAsync)));
    }

    private static async Task WithServerAsync(Func<Standalone, Task> test)
    {
        using TempDirectory directory = new();
        await using var server = ProgramProcess.Start(directory, "maxSessionTimeout=300000");
        using RawClient client = await RawClient.ConnectAsync(Assert.IsType<IPEndPoint>(await server.ServesAsync()), 300_000);
        await test(new Standalone(server.Process, client, directory));
    }

    private static async Task RequireExitAsync(RunningProcess server, TimeSpan limit, int code, string pattern)
    {
        await server.WaitForExitAsync(Cancellation).WaitAsync(limit, Cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.True(server.HasExited, $"The server still runs after {limit}.\n{server.Output}");
        Assert.Equal(code, server.ExitCode);
        Assert.Matches(pattern, server.Output);
    }

    private static async Task RequireHealthyAsync(Standalone server)
    {
        // A watchdog that had counted the stall would act at its next check.
        await Task.Delay(TimeSpan.FromSeconds(2), Cancellation);
        Assert.Equal(ErrorCode.Ok, (await server.Client.CreateAsync("/after", [])).Header.Error);
        server.Process.Signal(PosixSignalNumber.Terminate);
        await RequireExitAsync(server.Process, StopLimit, 0, @"\[101\]");
        Assert.DoesNotContain("[110]", server.Process.Output, StringComparison.Ordinal);
    }

    private static async Task SlowLoadIsSurvivedAsync(Standalone server)
    {
        await server.Process.StopAsync(StopLimit);
        string snapshot = Directory.GetFiles(server.Directory.Combine("data/version-2"), "snapshot.*").Single();
        await using var slow = ProgramProcess.Start(
            server.Directory, "", Peers.Strace, "-f", "--seccomp-bpf", "-qq", "-P", snapshot, "-e", "trace=pread64",
            "-e", $"inject=pread64:delay_enter={(long)Stall.TotalMicroseconds}:when=1");
        Assert.NotNull(await slow.ServesAsync());
        Assert.Contains("DELAYED", slow.Process.Error, StringComparison.Ordinal);
    }

    private async Task HungLeaderExitsAndRejoinsAsync()
    {
        using QuorumTlsFiles tls = new();
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(new() { Configuration = tls.Write("127.0.0.1") }, Cancellation);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        await using (await HangLoopAsync(leader.Process))
            await RequireExitAsync(leader.Process, Stall, 1, @"\[112\].*the event loop is stuck");

        await leader.KillAsync();
        leader.Start();
        await Task.WhenAll(ensemble.Members.Select(ensemble.WriteAsync));
    }

    private async Task HungLoopExitsAsync(Standalone server)
    {
        await using RunningProcess hold = await HangLoopAsync(server.Process);
        await RequireExitAsync(server.Process, Stall, 1, @"(?s)\[110\].*\[112\].*the event loop is stuck");
    }

    private async Task HungLoopObeysSigtermAsync(Standalone server)
    {
        await using RunningProcess hold = await HangLoopAsync(server.Process);
        server.Process.Signal(PosixSignalNumber.Terminate);
        await RequireExitAsync(server.Process, StopLimit, 1, @"\[113\].*the event loop is stuck");
    }

    private async Task FailedServerExitsAsync(Standalone server)
    {
        await using RunningProcess hold = await _threads.HoldAsync(server.Process, "Coordination side", "statfs");
        await hold.WaitForTextAsync("held", Hang.Limit, Cancellation);
        Directory.Delete(server.Directory.Combine("data"), recursive: true);
        await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            while (true)
                await server.Client.CreateAsync("/write-", [], CreateMode.PersistentSequential);
        });
        await server.Process.WaitForTextAsync("[102]", Hang.Limit, Cancellation);
        await RequireExitAsync(server.Process, StopLimit, 10, @"\[113\].*'Coordination side' is waiting for the disk \(statvfs");
    }

    private static async Task PauseIsSurvivedAsync(Standalone server)
    {
        server.Process.Signal(PosixSignalNumber.Stop);
        await Task.Delay(Stall, Cancellation);
        server.Process.Signal(PosixSignalNumber.Continue);
        await RequireHealthyAsync(server);
    }

    private async Task StalledFsyncIsSurvivedAsync(Standalone server)
    {
        // A standalone server runs the fsync on the loop's thread if recent ones were fast, and otherwise on the log thread.
        for (int i = 0; i < 100; i++)
            await server.Client.CreateAsync($"/before-{i}", []);

        Task<RawReply> write;
        await using (RunningProcess loop = await _threads.HoldAsync(server.Process, LoopThread, "fdatasync"))
        await using (await _threads.HoldAsync(server.Process, "Coordination log", "fdatasync"))
        {
            write = server.Client.CreateAsync("/stalled", []);
            await Task.Delay(Stall, Cancellation);
            Assert.False(write.IsCompleted, server.Process.Output);
            TestReport.Line($"The stalled fsync ran on the loop's thread: {loop.Output.Contains("held", StringComparison.Ordinal)}");
        }

        Assert.Equal(ErrorCode.Ok, (await write).Header.Error);
        await RequireHealthyAsync(server);
    }

    private async Task<RunningProcess> HangLoopAsync(RunningProcess server)
    {
        RunningProcess hold = await _threads.HoldAsync(server, LoopThread, "epoll_wait");
        await hold.WaitForTextAsync("held", Hang.Limit, Cancellation);
        return hold;
    }

    private sealed record Standalone(RunningProcess Process, RawClient Client, TempDirectory Directory);
}
