using System.Threading.Channels;
using Coordination.Client;
using Coordination.Recipes.Inspection;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Work that catches its own exceptions reports them through its term or partition.</summary>
public abstract class LoopReportContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Directory = "/:config-status/failing-work";
    private const int KeepsFailing = 3441;

    private readonly ObservedTimeProvider _time = new();
    private readonly FakeLogger _log = new();

    private RecipeContext Context => new(_one, _log, RecipeMetrics.None, _time);

    private bool IsFailing => FailureTracker.OfClient(_one).Keys.Any(static tracker => tracker.Describe() is not null);

    [Fact]
    public async Task An_elected_loop_is_reported_without_its_message_until_it_reports_a_success()
    {
        var options = new ElectedServiceOptions();
        await using var service = new Leader();
        service.Attach(new LeaderLatch(Context, "/leaders/a", options), _log, _time, options);
        await service.StartAsync(default);
        LeaderTerm term = await service.Term.Task.WaitAsync(Hang.Limit);

        Fail(term.ReportFailure, times: 212);

        Assert.True(IsFailing);
        await RecipeFixture.UntilChildrenAsync(_two, Directory, 1);
        FailureReport report = Assert.Single(await WorkInspector.ReadFailuresAsync(_two, "/"));
        Assert.Equal("System.IO.IOException", Assert.Single(report.Failures).ExceptionType);
        string name = Assert.Single(await RecipeFixture.ChildrenAsync(_two, Directory));
        Assert.Equal(-1, (await _two.TryGetAsync($"{Directory}/{name}"))!.Data.Span.IndexOf("hunter2"u8));
        Assert.IsType<IOException>(Assert.Single(_log.Collector.GetSnapshot(), static record => record.Id.Id == KeepsFailing).Exception);

        term.ReportSuccess();

        Assert.False(IsFailing);
        await _time.AdvanceUntilAsync(RecipeFixture.UntilChildrenAsync(_two, Directory, 0), FailureReporter.Interval);
    }

    [Fact]
    public async Task Work_that_runs_once_per_term_can_report_after_it_has_returned()
    {
        var options = new ElectedServiceOptions { RunOncePerTerm = true };
        await using var service = new Leader { Returns = true };
        service.Attach(new LeaderLatch(Context, "/leaders/a", options), _log, _time, options);
        await service.StartAsync(default);
        LeaderTerm term = await service.Term.Task.WaitAsync(Hang.Limit);

        await RecipeFixture.UntilAsync(
            async () =>
            {
                Fail(term.ReportFailure, times: 1);
                return (await RecipeFixture.ChildrenAsync(_two, Directory)).Count == 1 && IsFailing;
            },
            "the failures are reported");
        await service.StopAsync(default);

        Assert.False(IsFailing);
    }

    [Fact]
    public async Task The_reports_of_a_latchs_term_end_with_the_term()
    {
        await using var latch = new LeaderLatch(Context, "/leaders/a", new ElectedServiceOptions());
        LeaderTerm term = await latch.WaitForLeadershipAsync();
        Fail(term.ReportFailure, times: 3);
        Assert.True(IsFailing);

        await term.DisposeAsync();
        Fail(term.ReportFailure, times: 3);

        Assert.Empty(FailureTracker.OfClient(_one));
    }

    [Fact]
    public async Task The_reports_of_a_partition_and_its_copies_end_with_the_ownership()
    {
        var started = Channel.CreateUnbounded<Partition>();
        using var stop = new CancellationTokenSource();
        Task running = new Partitioner(Context, "/work", ["a"], new LockOptions()).RunAsync(
            (partition, token) =>
            {
                started.Writer.TryWrite(partition);
                return Task.Delay(Timeout.Infinite, token);
            },
            stop.Token);
        Partition owned = await started.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit);
        Fail(owned.ReportFailure, times: 2);
        Assert.False(IsFailing);
        Fail((owned with { Name = "copy" }).ReportFailure, times: 1);
        Assert.True(IsFailing);

        await stop.CancelAsync();
        await running.WaitAsync(Hang.Limit);
        Fail(owned.ReportFailure, times: 3);

        Assert.Empty(FailureTracker.OfClient(_one));
    }

    [Fact]
    public async Task Reported_failures_add_to_exceptions_and_do_not_end_with_time()
    {
        using FailureTracker tracker = NewTracker();
        await Assert.ThrowsAsync<IOException>(() => tracker.Begin("a", default, default).RunAsync(static () => throw new IOException()));
        WorkRun run = tracker.Begin("a", default, default);

        await run.RunAsync(() =>
        {
            Fail(run.Report, times: 2);
            _time.Advance(TimeSpan.FromDays(1));
            Assert.True(IsFailing);
            return Task.CompletedTask;
        });
    }

    [Fact]
    public void A_reported_success_clears_the_exceptions_of_earlier_runs()
    {
        using FailureTracker tracker = NewTracker();
        for (int i = 0; i < 3; i++)
            tracker.Begin("a", default, default).End(new IOException());
        Assert.True(IsFailing);

        tracker.Begin("a", default, default).Report(null);

        Assert.False(IsFailing);
    }

    [Theory]
    [InlineData("a", false, true)]
    [InlineData("a", true, true)]
    [InlineData(FailureTracker.Term, true, true)]
    [InlineData(FailureTracker.Term, false, false)]
    public void A_reported_failure_that_ends_the_run_counts_once_unless_a_leader_returns(string name, bool rethrows, bool isReported)
    {
        using FailureTracker tracker = NewTracker();
        for (int i = 0; i < 3; i++)
        {
            Assert.False(IsFailing);
            var failure = new IOException();
            WorkRun run = tracker.Begin(name, default, default);
            run.Report(failure);
            run.End(rethrows ? failure : null);
        }

        Assert.Equal(isReported, IsFailing);
        tracker.Begin(name, default, default).End(null);
        Assert.False(IsFailing);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Reports_stop_counting_after_a_loss_or_a_request_to_end_and_end_with_the_run(bool isLost)
    {
        using FailureTracker tracker = NewTracker();
        using var source = new CancellationTokenSource();
        (CancellationToken lost, CancellationToken end) = isLost ? (source.Token, CancellationToken.None) : (CancellationToken.None, source.Token);
        (WorkRun early, WorkRun late) = (tracker.Begin("early", lost, end), tracker.Begin("late", lost, end));
        Fail(early.Report, times: 3);

        source.Cancel();
        Fail(late.Report, times: 3);

        Assert.Equal("early", Assert.Single(tracker.Describe()?.Failures ?? []).Name);
        early.End(null);
        Assert.False(IsFailing);
    }

    [Fact]
    public async Task A_busy_loop_with_occasional_failures_writes_nothing_and_its_successes_allocate_nothing()
    {
        await using var latch = new LeaderLatch(Context, "/leaders/a", new ElectedServiceOptions());
        await using LeaderTerm term = await latch.WaitForLeadershipAsync();
        for (int i = 0; i < 1000; i++)
        {
            Fail(term.ReportFailure, times: 2);
            term.ReportSuccess();
        }

        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int i = 0; i < 1_000_000; i++)
            term.ReportSuccess();

        Assert.Equal(0, (GC.GetAllocatedBytesForCurrentThread() - before) / 1_000_000);
        Assert.Empty(FailureTracker.OfClient(_one));
        Assert.Null(await _one.ExistsAsync("/:config-status"));
    }

    private static void Fail(Action<Exception> report, int times)
    {
        for (int i = 0; i < times; i++)
            report(new IOException(WorkInstance.Secret));
    }

    private FailureTracker NewTracker() => new(Context, RecipeNames.Partition, "/workers", "web-1");

    private sealed class Leader : ElectedBackgroundService
    {
        public TaskCompletionSource<LeaderTerm> Term { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool Returns { get; init; }

        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken)
        {
            Term.TrySetResult(term);
            return Returns ? Task.CompletedTask : Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }
}

public sealed class LoopReportOnEmbeddedServerTests() : LoopReportContract(new EmbeddedFixture());
