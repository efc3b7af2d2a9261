using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;
using Coordination.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

public abstract class FailureReportContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Directory = "/:config-status/failing-work";

    private readonly ObservedTimeProvider _time = new();
    private readonly FakeLogger _log = new();

    private RecipeContext Context => new(_one, _log, RecipeMetrics.None, _time);

    [Fact]
    public async Task Failing_work_is_reported_without_its_message_until_it_returns()
    {
        await using WorkInstance instance = await WorkInstance.StartAsync(_one, "web-1");

        await RecipeFixture.UntilAsync(async () => await ReadAsync() is [{ Count: 1 }, { Count: 10 }], "both recipes report");

        HealthReportEntry health = await instance.CheckAsync();
        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Contains("/workers/tenants has been failing in 10 of its partitions", health.Description, StringComparison.Ordinal);
        WorkReport work = (await RecipeInspector.ScanAsync(_two, "/workers", new() { IncludeWork = true })).Work;
        Assert.Equal(new PartitionerInstance("web-1", _one.Session.Id, 20, 10), Assert.Single(Assert.Single(work.Partitioners).Instances));
        Assert.Equal(WorkInstance.Tenants, Assert.Single(work.Failures).Path.Value);
        foreach (string name in await RecipeFixture.ChildrenAsync(_two, Directory))
            Assert.Equal(-1, (await _two.TryGetAsync($"{Directory}/{name}"))!.Data.Span.IndexOf("hunter2"u8));
        Assert.Empty(await ConfigurationLocator.GetReportedRootsAsync(_two, "/"));
        Assert.Empty(await ConfigurationRollout.GetInstancesAsync(_two, "/"));

        instance.Repair();

        await RecipeFixture.UntilChildrenAsync(_two, Directory, 0);
        Assert.Equal(HealthStatus.Healthy, (await instance.CheckAsync()).Status);
    }

    [Theory]
    [InlineData("/work", Permissions.Read)]
    [InlineData("/work/members", Permissions.Create)]
    [InlineData("/work/partitions", Permissions.Read)]
    [InlineData("/leader", Permissions.Read)]
    public async Task Work_that_an_ACL_keeps_from_starting_is_reported_until_it_starts(string path, Permissions granted)
    {
        await _two.CreateAsync(path, options: new() { PersistentParents = true });
        await _two.SetAclAsync(path, [new Acl(granted | Permissions.Admin, "world", "anyone")]);
        using var stop = new CancellationTokenSource();
        Task running = new Partitioner(Context, "/work", ["a"], new LockOptions())
            .RunAsync(static (_, token) => Task.Delay(Timeout.Infinite, token), stop.Token);
        await using var latch = new LeaderLatch(Context, "/leader", new ElectedServiceOptions());
        using FailureTracker failures = latch.CreateFailureTracker();
        await using IAsyncEnumerator<LeaderTerm> terms = latch.TermsAsync(stop.Token).GetAsyncEnumerator(stop.Token);
        Task<bool> leads = terms.MoveNextAsync().AsTask();

        await _time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => CountReports() == 1, "the refusals are reported");
        await _two.SetAclAsync(path, Acl.Open);
        await _time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => CountReports() == 0 && leads.IsCompleted, "the report is cleared");

        Assert.True(await leads);
        await stop.CancelAsync();
        await running.WaitAsync(Hang.Limit);

        int CountReports() => FailureTracker.OfClient(_one).Keys.Count(static tracker => tracker.Describe() is not null);
    }

    [Fact]
    public async Task Slow_failures_count_and_a_long_run_ends_the_streak()
    {
        using FailureTracker tracker = NewTracker();
        DateTimeOffset first = _time.GetUtcNow().AddSeconds(100);
        await FailAsync(tracker, "a", times: 3, TimeSpan.FromSeconds(100));
        Assert.Equal(new FailureEntry("a", typeof(TaskCanceledException).FullName!, first), Assert.Single(tracker.Describe()!.Failures));

        await FailAsync(tracker, "a", times: 1, FailureTracker.LongestRecovery);

        Assert.Null(tracker.Describe());
    }

    [Theory]
    [InlineData(0, 0, 0, 30)]
    [InlineData(86_400, 1, 1, 30)]
    [InlineData(90, 1, 1, 30)]
    [InlineData(20, 35, 1, 70)]
    [InlineData(100, 100, 100, 200)]
    [InlineData(100, 1, 100, 200)]
    [InlineData(290, 290, 290, 300)]
    public async Task A_report_ends_after_twice_the_longest_run_that_failed_since_the_fault_began(int first, int second, int third, int recovery)
    {
        using FailureTracker tracker = NewTracker();
        foreach (int seconds in (int[])[first, second, third])
            await FailAsync(tracker, "a", times: 1, TimeSpan.FromSeconds(seconds));

        await tracker.Begin("a", default, default).RunAsync(() =>
        {
            _time.Advance(TimeSpan.FromSeconds(recovery - 1));
            Assert.NotNull(tracker.Describe());
            _time.Advance(TimeSpan.FromSeconds(1));
            Assert.Null(tracker.Describe());
            return Task.CompletedTask;
        });
    }

    [Fact]
    public async Task Runs_that_each_fail_after_100_seconds_stay_reported()
    {
        using FailureTracker tracker = NewTracker();
        await FailAsync(tracker, "a", times: 3, TimeSpan.FromSeconds(100));
        FailureEntry reported = Assert.Single(tracker.Describe()!.Failures);

        await FailAsync(tracker, "a", times: 20, TimeSpan.FromSeconds(100));

        Assert.Equal(reported, Assert.Single(tracker.Describe()!.Failures));
    }

    [Fact]
    public async Task Occasional_failures_lost_locks_and_requested_ends_write_nothing()
    {
        using FailureTracker tracker = NewTracker();
        var canceled = new CancellationToken(canceled: true);
        for (int i = 0; i < 5; i++)
        {
            await FailAsync(tracker, "flaky", times: 2);
            await tracker.Begin("flaky", default, default).RunAsync(static () => Task.CompletedTask);
            await Assert.ThrowsAsync<IOException>(() => tracker.Begin("lost", canceled, default).RunAsync(static () => throw new IOException()));
            await Assert.ThrowsAsync<IOException>(() => tracker.Begin("moved", default, canceled).RunAsync(static () => throw new IOException()));
        }

        Assert.Empty(FailureTracker.OfClient(_one));
        Assert.Null(await _one.ExistsAsync("/:config-status"));
    }

    [Fact]
    public async Task A_lasting_successor_clears_the_report_of_an_elected_service()
    {
        var options = new ElectedServiceOptions { RestartDelay = TimeSpan.FromSeconds(7) };
        await using var service = new Thrower();
        service.Attach(new LeaderLatch(Context, "/leaders/a", options), _log, _time, options);
        await service.StartAsync(default);
        await _time.AdvanceToTimerAsync(options.RestartDelay);
        await _time.AdvanceToTimerAsync(options.RestartDelay);
        await RecipeFixture.UntilChildrenAsync(_two, Directory, 1);

        await using var successor = new LeaderLatch(RecipeContext.Of(_two), "/leaders/a", options);
        await using LeaderTerm term = await successor.WaitForLeadershipAsync();
        await _time.AdvanceToTimerAsync(FailureTracker.ShortestRecovery);

        await AdvanceUntilAsync(static reports => reports.Count == 0);
    }

    [Fact]
    public async Task A_report_stays_small_returns_in_a_new_session_and_ends_with_its_recipe()
    {
        using (FailureTracker tracker = NewTracker())
        {
            for (int i = 0; i < 1000; i++)
                await FailAsync(tracker, new string('é', 1000 - i), times: 3);
            await AdvanceUntilAsync(static reports => reports is [{ Count: 1000 }]);
            long session = _one.Session.Id;

            await Fixture.EndSessionAsync(_one);

            await AdvanceUntilAsync(reports => reports is [{ Count: 1000 } report] && report.SessionId != session);
        }

        await AdvanceUntilAsync(static reports => reports.Count == 0);
    }

    [Fact]
    public async Task A_refused_report_is_logged_once_and_retried()
    {
        await _one.CreateAsync("/:config-status", default, new() { Acl = Protocol.Acl.ReadOnly });
        using FailureTracker tracker = NewTracker();
        await FailAsync(tracker, "a", times: 3);
        await _time.AdvanceToTimerAsync(FailureReporter.RefusalDelay);
        await _time.WaitForTimerAsync(FailureReporter.RefusalDelay);

        await _one.DeleteAsync("/:config-status");
        _time.Advance(FailureReporter.RefusalDelay);

        await RecipeFixture.UntilChildrenAsync(_two, Directory, 1);
        Assert.Equal(LogLevel.Warning, Assert.Single(_log.Collector.GetSnapshot()).Level);
    }

    private FailureTracker NewTracker() => new(Context, RecipeNames.Partition, "/workers", "web-1");

    private Task<IReadOnlyList<FailureReport>> ReadAsync() => WorkInspector.ReadFailuresAsync(_two, "/");

    private Task AdvanceUntilAsync(Func<IReadOnlyList<FailureReport>, bool> condition) =>
        _time.AdvanceUntilAsync(RecipeFixture.UntilAsync(async () => condition(await ReadAsync()), "the reports change"), FailureReporter.Interval);

    private async Task FailAsync(FailureTracker tracker, string name, int times, TimeSpan after = default)
    {
        for (int i = 0; i < times; i++)
            await Assert.ThrowsAsync<TaskCanceledException>(() => tracker.Begin(name, default, default).RunAsync(TimeOutAsync));

        Task TimeOutAsync()
        {
            _time.Advance(after);
            throw new TaskCanceledException();
        }
    }

    private sealed class Thrower : ElectedBackgroundService
    {
        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => throw new IOException();
    }
}

public sealed class FailureReportOnEmbeddedServerTests() : FailureReportContract(new EmbeddedFixture());
