using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using static Coordination.Recipes.Tests.JobApplication;

namespace Coordination.Recipes.Tests;

/// <summary>After its own failure, an instance lets the others try first. After three, its health check reports the job.</summary>
public sealed class FailingInstanceTests : IAsyncLifetime
{
    private readonly FakeTimeProvider _serverClock = new(Start.AddHours(2).AddMilliseconds(-1));
    private readonly JobApplication _app = new() { ChecksBackgroundWork = true };
    private EmbeddedServer _server = null!;
    private CoordinationClient _failing = null!;
    private CoordinationClient _other = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await FrozenTime.StartServerAsync(new() { TimeProvider = _serverClock });
        (_failing, _other) = (FrozenTime.CreateClient(_server.ConnectionString), FrozenTime.CreateClient(_server.ConnectionString));
    }

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        await _failing.DisposeAsync();
        await _other.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Theory]
    [InlineData("0 2 * * *", 0)]
    [InlineData("@manual", 1)]
    public async Task Another_instance_gets_the_next_occurrence_or_the_retry_and_the_runs_after_it(string cron, int retries)
    {
        await StartAsync(_failing, new EagerClock(), cron, retries);
        JobAttempt first = await TriggerAsync();
        await StartAsync(_other, TimeProvider.System, cron, retries);
        await UntilAsync(_failing, static job => job.Instances == 2);

        await FailAsync(first);

        JobAttempt next = await _app.NextAsync();
        Assert.Equal((retries + 1, retries > 0), (next.Context.Attempt, next.Context.IsManual));
        for (int i = 0; i < 5; i++)
        {
            Assert.Same(_other, next.Client);
            next.End.SetResult();
            next = await TriggerAsync();
        }
    }

    [Fact]
    public async Task A_single_instance_does_not_wait()
    {
        await StartAsync(_failing, new EagerClock(), retries: 1);

        await FailAsync(await TriggerAsync());

        Assert.Equal(2, (await _app.CompleteNextAsync()).Attempt);
    }

    [Fact]
    public async Task A_job_that_fails_on_all_instances_is_still_retried()
    {
        await StartAsync(_failing, TimeProvider.System, retries: 2);
        await StartAsync(_other, TimeProvider.System, retries: 2);

        await FailAsync(await TriggerAsync());
        await FailAsync(await _app.NextAsync());

        Assert.Equal(3, (await _app.CompleteNextAsync()).Attempt);
    }

    [Fact]
    public async Task No_instance_waits_under_a_test_clock()
    {
        foreach (CoordinationClient client in (CoordinationClient[])[_failing, _other])
            await _app.StartAsync(client, "@manual", static options => (options.MaxRetries, options.RetryDelay) = (2, TimeSpan.Zero), new EagerClock());
        await UntilAsync(_failing, static job => job.Instances == 2);

        await FailAsync(await TriggerAsync());
        await FailAsync(await _app.NextAsync());

        Assert.Equal(3, (await _app.CompleteNextAsync()).Attempt);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_instance_does_not_wait_after_a_success_or_a_canceled_run(bool succeeds)
    {
        await StartAsync(_failing, new EagerClock());
        await FailAsync(await TriggerAsync());
        JobAttempt attempt = await TriggerAsync();

        // This instance is registered, but never tries to run the job.
        string instances = "/scheduled-jobs/report/instances";
        await _failing.CreateAsync($"{instances}/{new JobRules(JobSchedule.Parse("@manual"), skipsMissedRuns: false, "idle").InstanceName}", default);
        if (!succeeds)
        {
            await new ScheduledJobManager(_other).CancelAsync(Name);
            await Task.Delay(Hang.Limit, attempt.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        attempt.End.SetResult();
        await UntilAsync(_other, static job => job.Instances == 2 && job.Runs[0].Duration is not null);

        Assert.Same(_failing, (await TriggerAsync()).Client);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3600)]
    public void The_wait_ends_within_two_seconds_and_before_the_next_occurrence(int seconds)
    {
        JobRules own = RulesOf(seconds);
        string[] instances = [own.InstanceName, RulesOf(seconds).InstanceName];
        TimeSpan period = TimeSpan.FromSeconds(seconds);

        Assert.True(own.HeadStartOfOthers(instances, Start) > JobRules.Spread);
        for (TimeSpan left = period; left > JobRules.Spread; left *= 0.9)
        {
            TimeSpan longest = own.HeadStartOfOthers(instances, Start + period - left) + JobRules.Spread;
            Assert.True(longest < left && longest <= TimeSpan.FromSeconds(2), $"It waits {longest} of {left}.");
        }
    }

    [Fact]
    public void An_instance_does_not_wait_for_one_with_another_schedule()
    {
        JobRules own = RulesOf(seconds: 60);

        Assert.Equal(TimeSpan.Zero, own.HeadStartOfOthers([own.InstanceName, RulesOf(seconds: 30).InstanceName], Start));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Three_failures_degrade_the_instance_until_the_job_succeeds_on_any_instance(bool isElsewhere)
    {
        IHost host = await StartAsync(_failing, new EagerClock());
        for (int i = 0; i < 3; i++)
            await FailAsync(await TriggerAsync());

        HealthReportEntry health = await CheckAsync(host);
        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Matches(@"^The job report has been failing since [-0-9 :]+Z \(System\.IO\.IOException\)\.$", health.Description);

        if (isElsewhere)
        {
            await StartAsync(_other, TimeProvider.System);
            await UntilAsync(_failing, static job => job.Instances == 2);
        }

        JobAttempt next = await TriggerAsync();
        Assert.Same(isElsewhere ? _other : _failing, next.Client);
        Assert.Equal(HealthStatus.Degraded, (await CheckAsync(host)).Status);
        next.End.SetResult();
        await UntilCheckAsync(host, HealthStatus.Healthy);
    }

    [Fact]
    public async Task A_failing_job_is_not_reported_while_it_is_paused()
    {
        IHost host = await StartAsync(_failing, new EagerClock());
        for (int i = 0; i < 3; i++)
            await FailAsync(await TriggerAsync());
        Assert.Equal(HealthStatus.Degraded, (await CheckAsync(host)).Status);

        await new ScheduledJobManager(_other).PauseAsync(Name);
        await UntilCheckAsync(host, HealthStatus.Healthy);

        await new ScheduledJobManager(_other).ResumeAsync(Name);
        await UntilCheckAsync(host, HealthStatus.Degraded);
    }

    [Fact]
    public async Task A_job_that_fails_twice_before_each_success_stays_healthy()
    {
        IHost host = await StartAsync(_failing, new EagerClock());
        for (int i = 0; i < 4; i++)
        {
            await FailAsync(await TriggerAsync());
            await FailAsync(await TriggerAsync());
            Assert.Equal(HealthStatus.Healthy, (await CheckAsync(host)).Status);
            await new ScheduledJobManager(_other).TriggerAsync(Name);
            await _app.CompleteNextAsync();
        }
    }

    private static async Task<HealthReportEntry> CheckAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["background-work"];

    private static Task UntilCheckAsync(IHost host, HealthStatus status) =>
        RecipeFixture.UntilAsync(async () => (await CheckAsync(host)).Status == status, $"the check is {status}");

    private static JobRules RulesOf(int seconds) => new(JobSchedule.Every(TimeSpan.FromSeconds(seconds)), skipsMissedRuns: false, "web");

    private async Task<IHost> StartAsync(CoordinationClient client, TimeProvider localClock, string cron = "@manual", int retries = 0) =>
        await _app.StartAsync(
            client, cron, options => (options.TimeProvider, options.MaxRetries, options.RetryDelay) = (null, retries, TimeSpan.Zero), localClock);

    private async Task<JobAttempt> TriggerAsync()
    {
        await UntilAsync(_other, static _ => true);
        await new ScheduledJobManager(_other).TriggerAsync(Name);
        return await _app.NextAsync();
    }

    /// <summary>Fails an attempt, and moves the servers' clock to its end, where its retry is due.</summary>
    private async Task FailAsync(JobAttempt attempt)
    {
        long token = attempt.Context.FencingToken;
        attempt.End.SetException(new IOException("The connection string is wrong."));
        ScheduledJobStatus status = await UntilAsync(_other, job => job.Runs.Any(run => run.FencingToken == token && run.Duration is not null));
        _serverClock.Advance(status.Runs.Single(run => run.FencingToken == token).Duration!.Value + TimeSpan.FromMilliseconds(2));
    }

    /// <summary>
    /// Skips the random delay before the lock, so that its instance is the first to try. It also skips the delay of 500 ms for a lost run,
    /// which an outdated view can cause. A longer delay, such as the others' head start, never ends.
    /// </summary>
    private sealed class EagerClock : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) => base.CreateTimer(
            callback, state, dueTime >= TimeSpan.Zero && dueTime <= TimeSpan.FromMilliseconds(600) ? TimeSpan.Zero : Timeout.InfiniteTimeSpan, period);
    }
}
