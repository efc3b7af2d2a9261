using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using static Coordination.Recipes.Tests.JobApplication;

namespace Coordination.Recipes.Tests;

public sealed class JobPolicyTests() : RecipeContract(new EmbeddedFixture())
{
    private static readonly DateTimeOffset Night = Start.AddHours(2);

    [Fact]
    public async Task An_unset_grace_period_lasts_for_most_of_the_shutdown_timeout()
    {
        await using var app = new JobApplication();
        var local = new ObservedTimeProvider();
        IHost host = await app.StartAsync(_one, configure: static o => o.GracePeriod = new ScheduledJobOptions().GracePeriod, localClock: local);
        JobAttempt attempt = await StartNightRunAsync(app);

        Task stopped = host.StopAsync();
        await local.WaitForTimerAsync(TimeSpan.FromSeconds(40));
        local.Advance(TimeSpan.FromSeconds(8));
        attempt.End.SetResult();
        await stopped.WaitAsync(Hang.Limit);

        Assert.Equal(ScheduledJobOutcome.Succeeded, (await UntilAsync(_two, static _ => true)).Runs.Single().Outcome);
    }

    [Fact]
    public async Task A_run_that_finished_before_its_session_was_lost_is_recorded_in_the_next_session()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        await using var app = new JobApplication();
        await app.StartAsync(client);
        JobAttempt attempt = await StartNightRunAsync(app);
        CancellationToken lost = attempt.Context.Lock.HandleLostToken;
        BeforeRecording(client, async () =>
        {
            await fixture.EndSessionAsync(client);
            throw new SessionLostException("The session ended during the outage.", StatePath);
        });

        attempt.End.SetResult();

        await app.UntilLoggedAsync("ended attempt 1");
        Assert.True(lost.IsCancellationRequested);
        Assert.Equal(ScheduledJobOutcome.Succeeded, (await UntilAsync(client, static _ => true)).Runs.Single().Outcome);
    }

    [Fact]
    public async Task A_run_that_throws_as_its_session_is_lost_is_repeated()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        await using var app = new JobApplication();
        await app.StartAsync(client);
        JobAttempt attempt = await StartNightRunAsync(app);
        BeforeRecording(client, () => fixture.EndSessionAsync(client));

        attempt.End.SetException(new SessionLostException("The guarded write was refused.", StatePath));

        ScheduledJobStatus job = await UntilAsync(fixture.NewClient(), static job => job.Runs is [_, _] or [{ Duration: not null }]);
        Assert.Equal((Night, 2), (job.Runs[0].ScheduledTime, job.Runs[0].Attempt));
    }

    [Fact]
    public async Task A_success_that_cannot_be_recorded_delays_shutdown_only_for_the_grace_period()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        await using var app = new JobApplication();
        IHost host = await app.StartAsync(client);
        JobAttempt attempt = await StartNightRunAsync(app);
        CancellationToken lost = attempt.Context.Lock.HandleLostToken;
        BeforeRecording(client, async () =>
        {
            client.Before = static (_, path, _) => path == StatePath ? throw new SessionLostException("No quorum.", StatePath) : Task.CompletedTask;
            await fixture.EndSessionAsync(client);
            throw new SessionLostException("No quorum.", StatePath);
        });
        attempt.End.SetResult();
        await RecipeFixture.UntilCancelledAsync(lost);

        await host.StopAsync();

        client.Before = null;
        Assert.DoesNotContain("did not stop", app.Log.Text(), StringComparison.Ordinal);
    }

    [Fact]
    public void Waiting_runs_and_due_occurrences_take_turns()
    {
        var rules = new JobRules(JobSchedule.Parse("0 * * * *"), skipsMissedRuns: false, "a");
        JobRecord record = rules.Create(Start);
        foreach (int hour in (int[])[-3, -2, -1])
            record = JobRequests.Rerun(record, Start.AddHours(hour), Start);

        for (int hour = 0; hour < 4; hour++)
        {
            record = rules.Advance(record, Start.AddHours(hour), fencingToken: hour);
            record = record.WithEndedRun(record.Runs[0] with { Outcome = ScheduledJobOutcome.Succeeded });
        }

        Assert.Equal([-3, 1, -2, 3], record.Runs.Reverse().Select(static run => (run.ScheduledTime - Start).Hours));
    }

    [Fact]
    public async Task A_pause_withdraws_the_waiting_reruns()
    {
        await using var app = new JobApplication();
        var jobs = new ScheduledJobManager(_two);
        await app.StartAsync(_one);
        await StartNightRunAsync(app);
        await jobs.RerunAsync(Name, Night.AddDays(-1));

        await jobs.PauseAsync(Name);

        Assert.Empty((await jobs.GetAsync(Name))!.PendingRuns);
    }

    [Fact]
    public void A_late_result_does_not_replace_an_attempt_that_has_begun()
    {
        var rules = new JobRules(JobSchedule.Parse("0 2 * * *"), skipsMissedRuns: false, "a");
        JobRecord first = rules.Advance(rules.Create(Start), Night, fencingToken: 7);
        JobRecord second = rules.Advance(first, Night, fencingToken: 8);

        Assert.Same(second, JobRules.End(second, first.Runs[0] with { Outcome = ScheduledJobOutcome.Succeeded }, Night, new()));
    }

    [Fact]
    public async Task Retries_back_off_and_survive_a_restart_and_a_write_by_the_previous_release()
    {
        await using var app = new JobApplication();
        static void Configure(ScheduledJobOptions options) => (options.MaxRetries, options.Timeout) = (2, TimeSpan.FromMinutes(1));
        IHost host = await app.StartAsync(_one, configure: Configure);
        (await StartNightRunAsync(app)).End.SetException(new AggregateException("Outer", new IOException("Middle", new TimeoutException("Inner"))));
        ScheduledJobStatus job = await UntilAsync(_two, static job => job is { PendingRuns: [_], Runs: [{ Error: not null }] });
        Assert.EndsWith("Caused by TimeoutException: Inner", job.Runs[0].Error, StringComparison.Ordinal);
        Assert.Equal(new(Night, 2, Night.AddSeconds(10)), job.PendingRuns[0]);
        await host.StopAsync();
        await _two.SetAsync(StatePath, JobRecord.Parse((await _two.TryGetAsync(StatePath))!).ToBytes());

        await app.StartAsync(_two, configure: Configure);
        app.Time.Advance(TimeSpan.FromSeconds(10));
        JobAttempt hung = await app.NextAsync();
        app.Time.Advance(TimeSpan.FromMinutes(1));
        await RecipeFixture.UntilCancelledAsync(hung.Token);
        hung.End.SetResult();
        job = await UntilAsync(_two, static job => job is { PendingRuns: [_], Runs: [{ Error: "The run timed out after 00:01:00." }, _] });
        Assert.Equal(new(Night, 3, Night.AddSeconds(90)), job.PendingRuns[0]);

        app.Time.Advance(TimeSpan.FromSeconds(20));
        (await app.NextAsync()).End.SetException(new IOException());
        job = await UntilAsync(_two, static job => job.Runs is [{ Attempt: 3, Outcome: ScheduledJobOutcome.Failed }, ..]);
        Assert.Equal((Night, 0), (job.Runs[0].ScheduledTime, job.PendingRuns.Count));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_hung_run_is_reported_after_a_pause_and_is_not_repeated_once_canceled(bool isRestarted)
    {
        await using var app = new JobApplication();
        var jobs = new ScheduledJobManager(_two);
        IHost host = await app.StartAsync(_one, configure: static options => options.MaxRetries = 1);
        JobAttempt hung = await StartNightRunAsync(app);
        await app.StartAsync(_two);
        await jobs.PauseAsync(Name);
        await jobs.ResumeAsync(Name);
        app.Time.Advance(TimeSpan.FromDays(30.5));
        await UntilHealthAsync(host, HealthStatus.Degraded, "has not ended");
        await app.UntilLoggedAsync("is still running");

        Assert.True((await jobs.CancelAsync(Name)).IsCancellationRequested);
        await RecipeFixture.UntilCancelledAsync(hung.Token);
        if (isRestarted)
            await Fixture.EndSessionAsync(_one);
        else
            hung.End.SetResult();

        ScheduledJobStatus job = await UntilAsync(_two, static job => job.NextRun == Night.AddDays(31));
        Assert.Equal((ScheduledJobOutcome.Canceled, 0), (job.Runs.Single().Outcome, job.PendingRuns.Count));
        if (!isRestarted)
        {
            await app.UntilLoggedAsync(": Canceled.");
            await UntilHealthAsync(host, HealthStatus.Healthy);
        }

        await jobs.RerunAsync(Name, Night);
        Assert.Equal(Night, (await app.CompleteNextAsync()).ScheduledTime);
    }

    [Theory]
    [InlineData("0 2 * * *", 26, true)]
    [InlineData("every 02:00:00", 26, true)]
    [InlineData("0 2 * * *", 27, false)]
    [InlineData("0 2 * * *", 74, false)]
    public void Only_a_past_occurrence_can_run_again(string schedule, int hours, bool isAccepted)
    {
        var record = new JobRecord(JobRecord.CurrentVersion, schedule, []);

        Exception? error = Record.Exception(() => JobRequests.Rerun(record, Start.AddHours(hours), now: Start.AddDays(3)));

        Assert.Equal(isAccepted ? null : typeof(ArgumentException), error?.GetType());
    }

    [Theory]
    [InlineData(true, 30, false, true)]
    [InlineData(true, 82 * 60, true, false)]
    [InlineData(false, 30, true, true)]
    [InlineData(false, 82 * 60, false, false)]
    [InlineData(false, 82 * 60, true, false)]
    public void SkipMissedRuns_repeats_a_run_only_right_after_it_ended(bool wasInterrupted, int minutes, bool wasJustLocked, bool isRepeated)
    {
        var rules = new JobRules(JobSchedule.Parse("0 2 * * *"), skipsMissedRuns: true, "a");
        JobRecord record = rules.Advance(rules.Create(Start), Night, fencingToken: 7);
        if (wasInterrupted)
            record = record.WithEndedRun(record.Runs[0] with { Outcome = ScheduledJobOutcome.Interrupted, Duration = TimeSpan.FromMinutes(30) });

        record = rules.Advance(record, Night.AddMinutes(minutes), fencingToken: 8, wasJustLocked);

        Assert.Equal(isRepeated ? ScheduledJobOutcome.Running : ScheduledJobOutcome.Abandoned, record.Runs[0].Outcome);
    }

    [Fact]
    public async Task Two_applications_with_one_job_name_report_each_other()
    {
        await using var app = new JobApplication();
        IHost orders = await app.StartAsync(_one, configure: static options => options.ApplicationName = "orders");
        IHost billing = await app.StartAsync(_two, configure: static options => options.ApplicationName = "billing/eu@2");

        await UntilHealthAsync(orders, HealthStatus.Degraded, "'billing/eu@2' also has the job");
        await UntilHealthAsync(billing, HealthStatus.Degraded, "'orders' also has the job");
        await app.UntilLoggedAsync("by the application 'orders'");
        await app.UntilLoggedAsync("by the application 'billing/eu@2'");
        await billing.StopAsync();
        await UntilHealthAsync(orders, HealthStatus.Healthy);
    }

    /// <summary>Injects a fault once, when the outcome is recorded. The watch of the job's lock can use the client before that.</summary>
    private static void BeforeRecording(FakeClient client, Func<Task> fault) => client.Before = (_, path, _) =>
    {
        if (path != StatePath)
            return Task.CompletedTask;

        client.Before = null;
        return fault();
    };

    private static Task<JobAttempt> StartNightRunAsync(JobApplication app)
    {
        app.Time.SetUtcNow(Night);
        return app.NextAsync();
    }
}
