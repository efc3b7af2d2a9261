using Coordination.Client;
using Coordination.Proof.Tests.Processes;
using Coordination.Proof.Tests.Recording;
using Coordination.Proof.Worker;
using Coordination.Proof.Worker.Recording;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>
/// A paused (SIGSTOP) lock holder cannot stop its work in time, so safety depends on the guarded resource checking fencing tokens.
/// <see cref="FencingHistory"/> defines this weaker guarantee.
/// </summary>
public sealed class PauseTests
{
    private const int TickTime = 200;
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(2);

    private readonly Random _random = new(TestSeed.Value);
    private readonly List<ProcessPause> _pauses = [];

    [Fact]
    public async Task A_resource_that_checks_fencing_tokens_rejects_a_paused_holders_stale_writes()
    {
        FencingHistory history = await RunAsync(WorkloadSizes.Pauses, fences: true);

        TestReport.Line(
            $"pauses: {_pauses.Count} ({_pauses.Count(pause => pause.Length > SessionTimeout)} longer than the session), {history.Accepted.Count} operations"
            + $" accepted, {history.Refused.Count} refused ({history.Refused.Count(report => report.SessionAlive)} of them with the session alive),"
            + $" {history.ChecksAfterLongPauses.Count} first checks after long pauses,"
            + $" {history.ChecksAfterShortPauses.Count(report => report.Look!.Confirmed)} of {history.ChecksAfterShortPauses.Count} locks survived a short one,"
            + $" {history.Violations().Count} violations");
        Assert.Empty(history.Violations());
        Assert.NotEmpty(history.Accepted);
        Assert.NotEmpty(history.Refused);
        Assert.InRange(history.ChecksAfterLongPauses.Count, WorkloadSizes.ChecksAfterLongPauses, int.MaxValue);
    }

    [Fact]
    public async Task The_checker_detects_a_stale_write_if_the_resource_ignores_fencing_tokens()
    {
        // A pause after the holder's last write causes no stale write, so one violation in several trials is enough.
        IReadOnlyList<string> violations = [];
        for (int trial = 1; trial <= 3 && !violations.Any(IsHarm); trial++)
            violations = (await RunAsync(pauses: 2, fences: false)).Violations();

        Assert.Contains(violations, IsHarm);

        static bool IsHarm(string violation) => violation.Contains("was accepted after", StringComparison.Ordinal);
    }

    private async Task<FencingHistory> RunAsync(int pauses, bool fences)
    {
        _pauses.Clear();
        await using CoordinationProcess server = await ServerResourceUsage.StartAsync(TickTime, Cancellation);
        await using var recorder = new EventRecorder();
        await using CoordinationClient client = await Clients.ConnectAsync(server.ConnectionString, TimeSpan.FromSeconds(20), Cancellation);
        await client.CreateAsync(WorkerFleet.MarksPath, options: new CreateOptions { CreateParents = true }, cancellationToken: Cancellation);
        await using var resource = WorkerProcess.Start(
            "resource", $"server={server.ConnectionString}", $"recorder={recorder.Port}", $"no-fence={!fences}");
        string port = await resource.Process.WaitForLineAsync(line => line.StartsWith("port ", StringComparison.Ordinal) && line.EndsWith('.'), Hang.Limit, Cancellation);
        await using var fleet = new WorkerFleet(
            new FleetOptions
            {
                Server = server.ConnectionString,
                SessionTimeout = SessionTimeout,
                Linger = TimeSpan.FromMilliseconds(400),
                Resource = int.Parse(port.AsSpan(5).TrimEnd('.')),
            },
            recorder);

        for (int i = 0; i < pauses; i++)
        {
            await PauseHolderAsync(fleet, recorder, isLong: i % 2 == 1, () => $"{fleet.Describe(recorder)}\n{server.Describe()}");
            await Task.Delay(_random.Next(300, 1000), Cancellation);
        }

        Assert.Empty(fleet.Obituaries());
        return new FencingHistory(recorder.Events, _pauses, SessionTimeout);
    }

    private async Task PauseHolderAsync(WorkerFleet fleet, EventRecorder recorder, bool isLong, Func<string> explain)
    {
        TimeSpan length = SessionTimeout * (isLong ? 1.3 + (0.7 * _random.NextDouble()) : 0.1 + (0.7 * _random.NextDouble()));
        TimeSpan begun = BootClock.Now;
        while (true)
        {
            Assert.True(BootClock.Now - begun < Hang.Limit, $"No holder was paused in its critical section. {explain()}");
            WorkerEvent? inside = recorder.Inside;
            if (inside is not null
                && fleet.Find(inside.Process) is { } holder
                && await holder.PauseAsync(() => StayPausedAsync(inside), () => recorder.Inside == inside, Cancellation) is { } pause)
            {
                _pauses.Add(pause);
                await Eventually.HoldsAsync(() => recorder.HasLeft(inside.Section), explain);
                return;
            }

            await Task.Delay(1, Cancellation);
        }

        async Task StayPausedAsync(WorkerEvent inside)
        {
            await Task.Delay(length, Cancellation);

            // A busy machine can delay the next holder. Until that holder writes, the resource has no newer fencing token to compare with.
            if (isLong)
                await Eventually.HoldsAsync(() => recorder.WasOvertaken(inside), explain);
        }
    }
}
