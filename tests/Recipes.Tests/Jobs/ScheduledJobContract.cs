using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using static Coordination.Recipes.Tests.JobApplication;

namespace Coordination.Recipes.Tests;

/// <summary>Tests scheduled jobs against every kind of server. A fake clock controls when the jobs are due.</summary>
public abstract class ScheduledJobContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    [Fact]
    public async Task Each_scheduled_occurrence_runs_once_and_the_run_history_is_bounded()
    {
        await using var app = new JobApplication();
        await app.StartAsync(_one, "@hourly");
        await app.StartAsync(_two, "@hourly");

        for (int hour = 1; hour <= 12; hour++)
        {
            app.Time.Advance(TimeSpan.FromHours(1));
            ScheduledJobContext run = await app.CompleteNextAsync();
            Assert.Equal((Start.AddHours(hour), 1, false), (run.ScheduledTime, run.Attempt, run.IsManual));
        }

        ScheduledJobStatus job = await UntilAsync(_one, static job => job.Instances == 2);
        Assert.Equal((10, Start.AddHours(13), 0), (job.Runs.Count, job.NextRun, app.Waiting));
        Assert.Equal(job.Runs.OrderByDescending(static run => run.FencingToken), job.Runs);
        Assert.Empty(app.Log.Problems());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task After_downtime_the_latest_missed_occurrence_runs_unless_SkipMissedRuns_is_set(bool skips)
    {
        await using var app = new JobApplication();
        IHost first = await app.StartAsync(_one);
        await UntilAsync(_one, static _ => true);
        await first.StopAsync();
        app.Time.Advance(TimeSpan.FromDays(3.5));

        await app.StartAsync(_two, configure: options => options.SkipMissedRuns = skips);

        if (!skips)
            Assert.Equal(Start.AddDays(3).AddHours(2), (await app.CompleteNextAsync()).ScheduledTime);
        DateTimeOffset next = Start.AddDays(4).AddHours(2);
        Assert.Equal(skips ? 0 : 1, (await UntilAsync(_one, job => job.NextRun == next)).Runs.Count);
        await app.UntilLoggedAsync("missed its occurrences from 2030-01-01 02:00:00Z");
        app.Time.SetUtcNow(next.AddSeconds(59));
        Assert.Equal(next, (await app.CompleteNextAsync()).ScheduledTime);
    }

    [Fact]
    public async Task A_job_run_that_lost_its_session_is_fenced_off_and_another_app_instance_repeats_the_run()
    {
        await using var app = new JobApplication();
        await app.StartAsync(_one);
        await app.StartAsync(_two);
        app.Time.Advance(TimeSpan.FromHours(2));
        JobAttempt stale = await app.NextAsync();

        await Fixture.EndSessionAsync(stale.Client);

        JobAttempt repeat = await app.NextAsync();
        await RecipeFixture.UntilCancelledAsync(stale.Token);
        await Assert.ThrowsAsync<SessionLostException>(
            async () => await stale.Client.BeginTransaction().GuardedBy(stale.Context.Lock).Create("/stale").TryCommitAsync());
        Assert.True((await repeat.Client.BeginTransaction().GuardedBy(repeat.Context.Lock).Create("/fresh").TryCommitAsync()).Committed);
        Assert.Equal((stale.Context.ScheduledTime, 2), (repeat.Context.ScheduledTime, repeat.Context.Attempt));
        Assert.True(repeat.Context.FencingToken > stale.Context.FencingToken);
        stale.End.SetResult();
        repeat.End.SetResult();
        await app.UntilLoggedAsync(": Lost.");
        await UntilAsync(repeat.Client, static job => job.Runs is [{ Outcome: ScheduledJobOutcome.Succeeded }, { Outcome: ScheduledJobOutcome.Lost }]);
    }

    [Fact]
    public async Task A_scheduled_run_is_abandoned_after_three_attempts_that_lose_the_job_lock()
    {
        await using var app = new JobApplication();
        IHost host = await app.StartAsync(_one);
        app.Time.Advance(TimeSpan.FromHours(2));

        for (int number = 1; number <= 3; number++)
        {
            JobAttempt attempt = await app.NextAsync();
            Assert.Equal(number, attempt.Context.Attempt);
            await Fixture.EndSessionAsync(_one);
            await RecipeFixture.UntilCancelledAsync(attempt.Token);
            attempt.End.SetResult();
        }

        await UntilHealthAsync(host, HealthStatus.Degraded, "abandoned after 3 attempts");
        app.Time.Advance(TimeSpan.FromDays(1));
        ScheduledJobContext next = await app.CompleteNextAsync();
        Assert.Equal((Start.AddHours(26), 1), (next.ScheduledTime, next.Attempt));
        await UntilHealthAsync(host, HealthStatus.Healthy);
    }

    [Fact]
    public async Task A_rolling_restart_repeats_an_interrupted_run_without_using_up_its_attempts()
    {
        await using var app = new JobApplication();
        IHost host = await app.StartAsync(_one);
        app.Time.Advance(TimeSpan.FromHours(2));

        for (int restart = 0; restart < 3; restart++)
        {
            JobAttempt attempt = await app.NextAsync();
            Task stopped = host.StopAsync();
            await RecipeFixture.UntilCancelledAsync(attempt.Token);
            attempt.End.SetResult();
            await stopped.WaitAsync(Hang.Limit);
            host = await app.StartAsync(_one);
        }

        ScheduledJobContext last = await app.CompleteNextAsync();
        Assert.Equal((Start.AddHours(2), 4), (last.ScheduledTime, last.Attempt));
    }

    [Fact]
    public async Task A_run_that_finishes_within_the_shutdown_grace_period_is_recorded_as_succeeded()
    {
        await using var app = new JobApplication();
        IHost host = await app.StartAsync(_one, configure: static options => options.GracePeriod = Hang.Limit);
        app.Time.Advance(TimeSpan.FromHours(2));
        JobAttempt attempt = await app.NextAsync();

        Task stopped = host.StopAsync();
        attempt.End.SetResult();
        await stopped.WaitAsync(Hang.Limit);

        Assert.Equal(ScheduledJobOutcome.Succeeded, (await UntilAsync(_two, static job => job.Instances == 0)).Runs.Single().Outcome);
    }

    [Fact]
    public async Task A_failed_run_is_recorded_with_a_truncated_error_and_is_not_retried()
    {
        await using var app = new JobApplication();
        IHost host = await app.StartAsync(_one);
        app.Time.Advance(TimeSpan.FromHours(2));

        (await app.NextAsync()).End.SetException(new TaskCanceledException("Timed out \ud800" + new string('x', 2_000_000)));

        await UntilHealthAsync(host, HealthStatus.Degraded, "report: The run for 2030-01-01 02:00:00Z failed.");
        ScheduledJobRun failed = (await UntilAsync(_one, static _ => true)).Runs.Single();
        Assert.StartsWith("TaskCanceledException: Timed out", failed.Error, StringComparison.Ordinal);
        Assert.InRange((await _one.ExistsAsync(StatePath))!.Value.DataLength, 1, 1024);
        app.Time.Advance(TimeSpan.FromDays(1));
        Assert.Equal(Start.AddHours(26), (await app.CompleteNextAsync()).ScheduledTime);
    }

    [Fact]
    public async Task A_long_run_delays_the_next_one_and_is_reported()
    {
        await using var app = new JobApplication();
        IHost host = await app.StartAsync(_one, "@hourly");
        await app.StartAsync(_two, "@hourly");
        app.Time.Advance(TimeSpan.FromHours(1));
        JobAttempt slow = await app.NextAsync();

        app.Time.Advance(TimeSpan.FromHours(2.5));

        await UntilHealthAsync(host, HealthStatus.Degraded, "02:00:00Z is overdue");
        Assert.Equal(0, app.Waiting);
        slow.End.SetResult();
        Assert.Equal(Start.AddHours(3), (await app.CompleteNextAsync()).ScheduledTime);
    }

    [Fact]
    public async Task A_changed_schedule_applies_after_the_last_old_instance_stops_and_causes_no_immediate_run()
    {
        await using var app = new JobApplication();
        IHost old = await app.StartAsync(_one, "0 2 * * *");
        await UntilAsync(_one, static _ => true);
        await app.StartAsync(_two, "0 1 * * *");
        await app.UntilLoggedAsync("keeps the schedule '0 2 * * *'");

        app.Time.Advance(TimeSpan.FromHours(2));
        Assert.Equal(Start.AddHours(2), (await app.CompleteNextAsync()).ScheduledTime);
        app.Time.Advance(TimeSpan.FromHours(23.5));
        await old.StopAsync();

        ScheduledJobStatus job = await UntilAsync(_two, static job => job.Schedule == "0 1 * * *");
        Assert.Equal((Start.AddHours(49), 1), (job.NextRun, job.Runs.Count));
        await app.StartAsync(_one, "0 2 * * *");
        await app.UntilLoggedAsync("keeps the schedule '0 1 * * *'");
        app.Time.SetUtcNow(Start.AddHours(50));
        Assert.Equal(Start.AddHours(49), (await app.CompleteNextAsync()).ScheduledTime);
    }

    [Fact]
    public async Task A_paused_job_runs_only_when_triggered_and_resumes_without_catching_up()
    {
        await using var app = new JobApplication();
        var jobs = new ScheduledJobManager(_two);
        await app.StartAsync(_one);
        app.Time.Advance(TimeSpan.FromHours(2));
        JobAttempt running = await app.NextAsync();

        await jobs.PauseAsync(Name);
        app.Time.SetUtcNow(Start.AddDays(2.5));
        running.End.SetResult();
        await jobs.TriggerAsync(Name);

        ScheduledJobContext manual = await app.CompleteNextAsync();
        Assert.Equal((Start.AddDays(2.5), true), (manual.ScheduledTime, manual.IsManual));
        Assert.True((await jobs.ListAsync()).Single().IsPaused);
        await jobs.ResumeAsync(Name);
        ScheduledJobStatus job = await UntilAsync(_two, static job => job.NextRun is not null);
        Assert.Equal((Start.AddDays(3).AddHours(2), 2), (job.NextRun, job.Runs.Count));
        await Assert.ThrowsAsync<ZnodeNotFoundException>(() => jobs.TriggerAsync("other"));
    }
}

public sealed class ScheduledJobTests() : ScheduledJobContract(new EmbeddedFixture());
