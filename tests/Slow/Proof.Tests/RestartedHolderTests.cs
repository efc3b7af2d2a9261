using Coordination.Client;
using Coordination.Proof.Tests.Processes;
using Coordination.Proof.Tests.Recording;
using Coordination.Proof.Worker;
using Coordination.Proof.Worker.Recording;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>
/// Kills and restarts processes that share a recovery directory. Their sessions and critical sections outlast the test, so the lock changes
/// hands only through recovery.
/// </summary>
[Collection(nameof(Exclusive))]
public sealed class RestartedHolderTests : IAsyncDisposable
{
    private static readonly ServerProcessOptions LongSessions =
        new() { Configuration = new Dictionary<string, string> { ["maxSessionTimeout"] = "3600000" } };

    private readonly TempDirectory _directory = new();
    private readonly EventRecorder _recorder = new();
    private readonly List<RunningProcess> _started = [];
    private readonly Dictionary<RunningProcess, long> _sessions = [];

    public async ValueTask DisposeAsync()
    {
        foreach (RunningProcess worker in _started)
            await worker.DisposeAsync();
        await _recorder.DisposeAsync();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(false, Traits = ["Category", "Safety"])]
    [InlineData(true)]
    public async Task A_restart_releases_the_lock_of_a_killed_holder_and_never_that_of_a_paused_one(bool isApache)
    {
        await using ServerProcess server = isApache
            ? await ApacheServer.StartAsync(LongSessions, Cancellation)
            : await CoordinationProcess.StartAsync(LongSessions, Cancellation);
        for (int i = 0; i < 3; i++)
            await StartWorkerAsync(server);

        int rounds = TestScale.Of(quick: 3, middle: 6, full: 100);
        List<double> delays = [];
        for (int round = 1; round <= rounds; round++)
        {
            int process = (await EntryAsync(round)).Process;
            RunningProcess holder = _sessions.Keys.Single(worker => worker.Id == process);
            holder.Signal(PosixSignalNumber.Stop);
            await KillAsync(_sessions.Keys.First(worker => worker != holder));
            await StartWorkerAsync(server);
            holder.Signal(PosixSignalNumber.Continue);

            await KillAsync(holder);
            TimeSpan restarted = BootClock.Now;
            await StartWorkerAsync(server);
            delays.Add(((await EntryAsync(round + 1)).At - restarted).TotalSeconds);
        }

        TestReport.Line($"restarted holders, {server.GetType().Name}: the next holder entered {delays.Min():f2} to {delays.Max():f2} s after the restart");
        Assert.Empty(SectionHistory.Violations(SectionHistory.Sections(_recorder.Events, BootClock.Now)));
        Assert.Equal(rounds + 1, _recorder.Count(WorkerEventKind.Enter));
        Assert.Equal(0, _recorder.Count(WorkerEventKind.Lost));
    }

    [Fact]
    [Trait("Category", "Gate")]
    public async Task Neither_a_copied_directory_nor_a_process_without_file_locks_ends_a_live_session()
    {
        await using ServerProcess server = await CoordinationProcess.StartAsync(LongSessions, Cancellation);
        await StartWorkerAsync(server);
        await EntryAsync(1);
        await ProcessRunner.CheckAsync("cp", ["-a", _directory.Combine("shared"), _directory.Combine("copy")], new(), Cancellation);

        await StartWorkerAsync(server, "copy");
        await StartWorkerAsync(server, locksFiles: false);
        await StartWorkerAsync(server);

        Assert.Equal(2, Directory.GetFiles(_directory.Combine("shared")).Length);
        Assert.Equal(1, _recorder.Count(WorkerEventKind.Enter));
    }

    private async Task<WorkerEvent> EntryAsync(int number)
    {
        await Eventually.HoldsAsync(() => _recorder.Count(WorkerEventKind.Enter) >= number, () => $"Holder {number} did not get the lock.");
        return _recorder.Events.Where(static report => report.Kind == WorkerEventKind.Enter).ElementAt(number - 1);
    }

    private async Task KillAsync(RunningProcess worker)
    {
        _sessions.Remove(worker);
        worker.Kill();
        await worker.WaitForExitAsync(Cancellation);
    }

    /// <summary>Starts a worker, and waits until the lock's queue consists of the original sessions of the running workers.</summary>
    private async Task StartWorkerAsync(ServerProcess server, string folder = "shared", bool locksFiles = true)
    {
        const string Connected = "> session ";
        string[] arguments =
        [
            Path.Combine(AppContext.BaseDirectory, "Coordination.Proof.Worker.dll"), "contend", $"server={server.ConnectionString}",
            $"recorder={_recorder.Port}", $"lock={WorkerFleet.LockPath}", $"marks={WorkerFleet.MarksPath}", "contenders=1", "seed=1",
            "session-timeout=3600000", "linger=3600000", "lingers-one-in=1", $"recovery={_directory.Combine(folder)}",
        ];
        Dictionary<string, string?> variables = new() { ["DOTNET_SYSTEM_IO_DISABLEFILELOCKING"] = locksFiles ? null : "1" };
        var worker = RunningProcess.Start("dotnet", arguments, new() { Environment = variables });
        _started.Add(worker);
        string line = await worker.WaitForLineAsync(static text => text.StartsWith(Connected, StringComparison.Ordinal), Hang.Limit, Cancellation);
        _sessions[worker] = long.Parse(line[Connected.Length..]);

        await using var observer = CoordinationClient.Create(server.ConnectionString);
        await Eventually.HoldsAsync(
            async () =>
            {
                HashSet<long> queue = await QueueAsync(observer);
                Assert.All(_sessions.Where(other => other.Key != worker), other => Assert.Contains(other.Value, queue));
                return queue.SetEquals(_sessions.Values);
            },
            () => $"The new worker is not queued, or a killed one still is. {worker.Error}");
    }

    private static async Task<HashSet<long>> QueueAsync(CoordinationClient client)
    {
        HashSet<long> owners = [];
        if (await client.ExistsAsync(WorkerFleet.LockPath, Cancellation) is null)
            return owners;

        foreach (string name in (await client.GetChildrenAsync(WorkerFleet.LockPath, Cancellation)).Names)
            owners.Add((await client.ExistsAsync($"{WorkerFleet.LockPath}/{name}", Cancellation))?.EphemeralOwner ?? 0);
        return owners;
    }
}
