using Coordination.Proof.Tests.Processes;
using Coordination.Proof.Tests.Recording;
using Coordination.Proof.Worker;
using Coordination.Proof.Worker.Recording;

using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>Tests mutual exclusion, as <see cref="SectionHistory"/> defines it, while processes are killed or paused.</summary>
[Collection(nameof(Exclusive))]
[Trait("Category", "Safety")]
public sealed class MutualExclusionTests : IAsyncLifetime
{
    private const int TickTime = 200;
    private const int MinSectionsPerSecond = 2;
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A critical section that lasts longer than this is one of the deliberately long ones.</summary>
    private static readonly TimeSpan ShortStay = TimeSpan.FromMilliseconds(50);

    private readonly Random _random = new(TestSeed.Value);
    private readonly EventRecorder _recorder = new();
    private int _killedWorkers;
    private int _killedInside;
    private int _killedServers;
    private int _outagesInside;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _recorder.DisposeAsync();

    [Fact]
    public async Task Critical_sections_never_overlap_while_workers_and_the_server_are_killed()
    {
        await using CoordinationProcess server = await ServerResourceUsage.StartAsync(TickTime, Cancellation);
        await using var fleet = new WorkerFleet(Options(server) with { Linger = TimeSpan.FromSeconds(2), LingersOneIn = 40 }, _recorder);
        using var machine = new StallGauge();
        await Eventually.HoldsAsync(
            () => _recorder.Count(WorkerEventKind.Enter) > 0, () => $"{fleet.Describe(_recorder)}\n{server.Describe()}");

        TimeSpan begun = BootClock.Now;
        int faults = 0;
        double minSections = MinSectionsPerSecond * WorkloadSizes.MutualExclusion.TotalSeconds;

        // If restarts are slow, the faults continue until enough critical sections have run.
        while (BootClock.Now - begun is var lasted
            && (lasted < WorkloadSizes.MutualExclusion || (_recorder.Count(WorkerEventKind.Enter) < minSections && lasted < WorkloadSizes.MutualExclusion + Hang.Limit)))
        {
            await Task.Delay(_random.Next(800, 3500), Cancellation);
            if (faults++ % 2 == 0)
                await KillWorkerAsync(fleet);
            else
                await KillServerAsync(server);
        }

        // Liveness: after the faults end, every contender acquires the lock.
        TimeSpan quiet = BootClock.Now;
        await Eventually.HoldsAsync(() => AllEnteredAfter(quiet, fleet), () => $"{fleet.Describe(_recorder)}\n{server.Describe()}");

        TimeSpan end = BootClock.Now;
        IReadOnlyList<GuardedSection> sections = SectionHistory.Sections(_recorder.Events, end);
        IReadOnlyList<string> violations = SectionHistory.Violations(sections);
        TestReport.Line(
            $"mutual exclusion: {sections.Count} sections in {(end - begun).TotalSeconds:f0} s, {_killedWorkers} workers killed"
            + $" ({_killedInside} of them in a section), server killed {_killedServers} times ({_outagesInside} long outages"
            + $" during a section), {sections.Count(section => section.Lost)} lost tokens,"
            + $" {violations.Count} violations; the machine stalls up to {machine.Longest.TotalMilliseconds:f0} ms");
        Assert.Empty(violations);
        Assert.Empty(fleet.Obituaries());
        Assert.True(sections.Count >= minSections, $"Only {sections.Count} sections.");
    }

    [Fact]
    public async Task Critical_sections_never_overlap_and_no_lock_is_lost_while_members_fall_silent_and_wake()
    {
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(new() { Steady = false, TickTime = 1000 }, Cancellation);
        await using var fleet = new WorkerFleet(
            new() { Server = ensemble.ConnectionString, SessionTimeout = TimeSpan.FromSeconds(20), Linger = 2 * ShortStay }, _recorder);
        await AllEnterAsync();

        for (int fault = 0; fault < TestScale.Of(quick: 2, middle: 4, full: 40); fault++)
        {
            MemberProcess leader = await ensemble.ServesAsync(Cancellation);
            MemberProcess silent = fault % 2 == 0 ? leader : ensemble.Members[_random.Next(ensemble.Members.Count)];
            silent.Pause();
            await AllEnterAsync();
            silent.Resume();
            await AllEnterAsync();
        }

        IReadOnlyList<GuardedSection> sections = SectionHistory.Sections(_recorder.Events, BootClock.Now);
        Assert.Empty(SectionHistory.Violations(sections));
        Assert.DoesNotContain(sections, static section => section.Lost);
        Assert.Empty(fleet.Obituaries());

        Task AllEnterAsync()
        {
            TimeSpan now = BootClock.Now;
            return Eventually.HoldsAsync(() => AllEnteredAfter(now, fleet), () => $"{fleet.Describe(_recorder)}\n{ensemble}");
        }
    }

    /// <summary>
    /// Shows that the test can fail. The server stays down until the holder's <c>HandleLostToken</c> is canceled. A correct holder then
    /// stops, and one that ignores the token overlaps with the next holder.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_outage_breaks_mutual_exclusion_only_if_the_holder_ignores_HandleLostToken(bool ignoresToken)
    {
        await using CoordinationProcess server = await ServerResourceUsage.StartAsync(TickTime, Cancellation);
        FleetOptions options = Options(server) with
        {
            SessionTimeout = TimeSpan.FromSeconds(2),
            Workers = 2,
            ContendersPerWorker = 1,
            Linger = TimeSpan.FromSeconds(30),
            LingersOneIn = 1,
            IgnoresToken = ignoresToken,
        };
        await using var fleet = new WorkerFleet(options, _recorder);
        await Eventually.HoldsAsync(
            () => _recorder.Count(WorkerEventKind.Enter) == 1, () => $"{fleet.Describe(_recorder)}\n{server.Describe()}");

        await server.KillAsync();
        await Eventually.HoldsAsync(
            () => _recorder.Count(WorkerEventKind.Lost) == 1, () => $"{fleet.Describe(_recorder)}\n{server.Describe()}");
        await server.RestartAsync(Cancellation);
        await Eventually.HoldsAsync(
            () => _recorder.Count(WorkerEventKind.Enter) == 2, () => $"{fleet.Describe(_recorder)}\n{server.Describe()}");

        IReadOnlyList<string> violations = SectionHistory.Violations(SectionHistory.Sections(_recorder.Events, BootClock.Now));
        Assert.Equal(ignoresToken ? 1 : 0, violations.Count);
    }

    private static FleetOptions Options(CoordinationProcess server) =>
        new() { Server = server.ConnectionString, SessionTimeout = SessionTimeout, Linger = TimeSpan.Zero };

    private async Task KillWorkerAsync(WorkerFleet fleet)
    {
        // Every second kill targets the current lock holder, which is the harder case. After an outage, there may be no holder.
        int index = -1;
        TimeSpan begun = BootClock.Now;
        while (index < 0 && _killedWorkers % 2 == 0 && BootClock.Now - begun < SessionTimeout)
        {
            await Task.Delay(1, Cancellation);
            index = _recorder.Inside is { } inside ? fleet.IndexOf(inside.Process) : -1;
        }

        if (index < 0)
            index = _random.Next(fleet.Workers.Count);
        int killed = fleet.Workers[index].Process.Id;
        await fleet.ReplaceAsync(index);
        _killedWorkers++;
        if (_recorder.DiedInside(killed))
            _killedInside++;
    }

    private async Task KillServerAsync(CoordinationProcess server)
    {
        // Every third outage begins during a long critical section, and lasts until the clients presume that their sessions are lost.
        bool isLong = _killedServers++ % 3 == 0;
        TimeSpan begun = BootClock.Now;
        while (isLong && !IsHeldTooLong() && BootClock.Now - begun < SessionTimeout * 3)
            await Task.Delay(1, Cancellation);

        if (isLong && IsHeldTooLong())
            _outagesInside++;
        await server.KillAsync();
        await Task.Delay(isLong ? (int)SessionTimeout.TotalMilliseconds : _random.Next(300), Cancellation);
        await server.RestartAsync(Cancellation);
    }

    private bool IsHeldTooLong() => _recorder.Inside is { } inside && BootClock.Now - inside.At > ShortStay;

    private bool AllEnteredAfter(TimeSpan instant, WorkerFleet fleet)
    {
        var entered = _recorder.Events
            .Where(report => report.Kind == WorkerEventKind.Enter && report.At > instant)
            .Select(report => (report.Process, report.Contender))
            .ToHashSet();
        return fleet.Workers.All(worker =>
            Enumerable.Range(1, WorkloadSizes.ContendersPerWorker).All(contender => entered.Contains((worker.Process.Id, contender))));
    }
}
