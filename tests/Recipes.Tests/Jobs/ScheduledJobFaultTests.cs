using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using static Coordination.Recipes.Tests.JobApplication;

namespace Coordination.Recipes.Tests;

public sealed class ScheduledJobFaultTests
{
    [Theory]
    [InlineData(24)]
    [InlineData(-24)]
    public async Task Jobs_follow_the_servers_clock_if_an_instances_clock_is_a_day_off(int hours)
    {
        var serverClock = new FakeTimeProvider(Start.AddHours(2).AddMilliseconds(-1));
        await using EmbeddedServer server = await FrozenTime.StartServerAsync(new() { TimeProvider = serverClock });
        await using CoordinationClient client = FrozenTime.CreateClient(server.ConnectionString);
        await using var app = new JobApplication();
        var localClock = new OffsetTimeProvider(serverClock.GetUtcNow().AddHours(hours) - DateTimeOffset.UtcNow);
        await app.StartAsync(client, configure: static options => options.TimeProvider = null, localClock: localClock);
        await app.UntilLoggedAsync("clock differs from the servers'");

        // The job is due by the instance's clock but not by the server's, so the instance keeps taking the job's lock but does not run the
        // job.
        await RecipeFixture.UntilAsync(
            async () => await client.ExistsAsync("/scheduled-jobs/report/running") is { Cversion: >= 6 }, "the lock was taken three times");
        Assert.Empty((await UntilAsync(client, static _ => true)).Runs);

        serverClock.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(Start.AddHours(2), (await app.CompleteNextAsync()).ScheduledTime);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_run_is_recorded_despite_a_lost_reply_or_a_server_restart(bool restarts)
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync(new() { Port = LoopbackPort.Free() });
        await using EmbeddedLink link = server.OpenLink();
        await using CoordinationClient client = FrozenTime.CreateClient(link.ConnectionString + "/shop");
        await using var app = new JobApplication();
        await app.StartAsync(client);
        app.Time.Advance(TimeSpan.FromHours(2));
        JobAttempt attempt = await app.NextAsync();

        Task fault = restarts ? server.KillAsync().AsTask() : link.LoseNextReplyAsync();
        if (restarts)
            await fault;
        attempt.End.SetResult();
        await (restarts ? server.RestartAsync().AsTask() : fault).WaitAsync(Hang.Limit);

        await app.UntilLoggedAsync(": Succeeded.");
        app.Time.Advance(TimeSpan.FromDays(1));
        Assert.Equal(Start.AddHours(26), (await app.CompleteNextAsync()).ScheduledTime);
    }

    [Fact]
    public async Task A_run_that_throws_during_host_shutdown_is_repeated_by_another_instance()
    {
        await using var fixture = new EmbeddedFixture();
        ICoordinationClient client = await fixture.ConnectAsync();
        await using var app = new JobApplication();
        IHost host = await app.StartAsync(client, configure: static options => options.GracePeriod = Hang.Limit);
        app.Time.Advance(TimeSpan.FromHours(2));
        JobAttempt attempt = await app.NextAsync();

        // SIGTERM cancels ApplicationStopping before the host stops any service.
        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        attempt.End.SetException(new OperationCanceledException());

        Assert.Equal(ScheduledJobOutcome.Interrupted, (await UntilAsync(client, static job => job.Instances == 0)).Runs.Single().Outcome);
        await app.StartAsync(client);
        ScheduledJobContext repeat = await app.CompleteNextAsync();
        Assert.Equal((Start.AddHours(2), 2), (repeat.ScheduledTime, repeat.Attempt));
    }

    [Theory]
    [InlineData(true, ScheduledJobOutcome.Succeeded)]
    [InlineData(false, ScheduledJobOutcome.Lost)]
    public async Task Job_status_shows_a_stopped_instances_run_as_lost_only_if_no_result_was_recorded(
        bool isRecorded, ScheduledJobOutcome expected)
    {
        await using var fixture = new FakeFixture();
        FakeClient instance = fixture.NewClient();
        FakeClient reader = fixture.NewClient();
        var rules = new JobRules(JobSchedule.Parse("@hourly"), skipsMissedRuns: false, "a");
        JobRecord started = rules.Advance(rules.Create(Start), Start.AddHours(1), fencingToken: 7);
        JobRecord ended = started.WithEndedRun(started.Runs[0] with { Outcome = ScheduledJobOutcome.Succeeded });
        await instance.CreateAsync("/scheduled-jobs/report/instances/a", default, new() { Kind = CreateKind.Ephemeral, CreateParents = true });
        await instance.CreateAsync(StatePath, started.ToBytes());
        reader.Before = async (step, _, token) =>
        {
            if (step != "exists")
                return;
            reader.Before = null;
            if (isRecorded)
                await instance.SetAsync(StatePath, ended.ToBytes(), cancellationToken: token);
            instance.EndSessionOnServer();
        };

        ScheduledJobStatus? job = await new ScheduledJobManager(reader).GetAsync(Name);

        Assert.Equal((0, expected), (job!.Instances, job.Runs.Single().Outcome));
    }

    [Fact]
    public async Task A_job_whose_last_run_is_in_the_future_reports_Degraded_health()
    {
        await using var fixture = new EmbeddedFixture();
        ICoordinationClient client = await fixture.ConnectAsync();
        await client.CreateOrSetAsync(StatePath, """
            {"version":1,"schedule":"@hourly","timeZone":"UTC","next":"2030-01-02T01:00:00+00:00","last":"2030-01-02T00:00:00+00:00","runs":[]}
            """);
        await using var app = new JobApplication();

        IHost host = await app.StartAsync(client, "@hourly");

        await UntilHealthAsync(host, HealthStatus.Degraded, "2030-01-02 00:00:00Z is in the future");
        await app.UntilLoggedAsync($"delete {StatePath}");
        app.Time.Advance(TimeSpan.FromHours(25));
        Assert.Equal(Start.AddHours(25), (await app.CompleteNextAsync()).ScheduledTime);
        await UntilHealthAsync(host, HealthStatus.Healthy);
    }

    [Fact]
    public async Task A_missed_run_that_is_skipped_because_the_schedule_changed_is_logged()
    {
        await using var fixture = new EmbeddedFixture();
        ICoordinationClient client = await fixture.ConnectAsync();
        await using var app = new JobApplication();
        IHost old = await app.StartAsync(client);
        await UntilAsync(client, static _ => true);
        await old.StopAsync();
        app.Time.Advance(TimeSpan.FromHours(3));

        await app.StartAsync(client, "0 2,14 * * *");

        await app.UntilLoggedAsync("missed its occurrences from 2030-01-01 02:00:00Z");
        Assert.Empty((await UntilAsync(client, static job => job.NextRun == Start.AddHours(14))).Runs);
    }

    [Fact]
    public void A_run_is_not_started_twice_if_the_reply_to_the_write_that_starts_it_is_lost()
    {
        var rules = new JobRules(JobSchedule.Parse("@hourly"), skipsMissedRuns: false, "a");
        JobRecord started = rules.Advance(rules.Create(Start), Start.AddHours(1), fencingToken: 7);
        JobRecord stored = JobRecord.Parse(new("/state", started.ToBytes(), default));

        Assert.Same(stored, rules.Advance(stored, Start.AddHours(1), fencingToken: 7));
        Assert.Equal(started.Runs[0], stored.RunOf(7));
    }

    [Theory]
    [InlineData("""{"version":2,"schedule":"0 2 * * *","runs":[]}""")]
    [InlineData("""{"version":1,"schedule":"0 2 * * *","runs":[null]}""")]
    [InlineData("""{"version":1,"schedule":"0 2 * * *"}""")]
    [InlineData("")]
    public async Task An_unreadable_job_state_znode_is_reported_and_never_overwritten(string text)
    {
        await using var fixture = new EmbeddedFixture();
        ICoordinationClient client = await fixture.ConnectAsync();
        await client.CreateOrSetAsync(StatePath, text);
        await using var app = new JobApplication();
        var localClock = new ObservedTimeProvider();

        IHost host = await app.StartAsync(client, localClock: localClock);

        await UntilHealthAsync(host, HealthStatus.Degraded, "is not a job record of format 1");

        // Wait for the log entry explicitly. The health check reads the job's znode itself, so it can report the problem before the job
        // runner has logged it.
        await app.UntilLoggedAsync("Job report cannot run");
        Assert.Contains("delete the znode", (await new ScheduledJobManager(client).ListAsync()).Single().Problem, StringComparison.Ordinal);
        await Assert.ThrowsAsync<InvalidDataException>(() => new ScheduledJobManager(client).PauseAsync(Name));
        Assert.Equal(text, (await client.TryGetAsync(StatePath))!.ReadText());
        await client.DeleteAsync(StatePath);
        await localClock.AdvanceUntilAsync(UntilHealthAsync(host, HealthStatus.Healthy), TimeSpan.FromMilliseconds(500));
        Assert.Single(app.Log.Problems(), static problem => problem.StartsWith("Job report cannot run", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_job_whose_attempt_cannot_be_recorded_does_not_run()
    {
        await using var fixture = new EmbeddedFixture();
        ICoordinationClient client = await fixture.ConnectAsync();
        await using var app = new JobApplication();
        IHost host = await app.StartAsync(client);
        await UntilAsync(client, static _ => true);
        await client.SetAclAsync(StatePath, [new Acl(Permissions.Read, "world", "anyone")]);

        app.Time.Advance(TimeSpan.FromHours(2));

        await UntilHealthAsync(host, HealthStatus.Degraded, "NoAuth");
        Assert.Equal(0, app.Waiting);
    }
}
