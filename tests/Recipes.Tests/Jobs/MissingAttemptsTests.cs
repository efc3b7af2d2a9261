using Coordination.Client;
using Coordination.Protocol;
using static Coordination.Recipes.Tests.JobApplication;

namespace Coordination.Recipes.Tests;

/// <summary>A job has no <c>attempts</c> znode if release 0.2.0 stored it, or if an operator has deleted a damaged one.</summary>
public sealed class MissingAttemptsTests() : RecipeContract(new EmbeddedFixture())
{
    private const string AttemptsPath = "/scheduled-jobs/report/attempts";

    private static readonly DateTimeOffset Night = new(2020, 1, 1, 2, 0, 0, TimeSpan.Zero);

    [Fact]
    public async Task A_rerun_creates_the_znode_with_the_ACL_of_the_state_and_then_runs()
    {
        Acl[] acl = [new(Permissions.Read | Permissions.Write, "world", "anyone")];
        await StoreAsync(acl);

        await new ScheduledJobManager(_two).RerunAsync(Name, Night);

        Assert.Equal(acl, (await _one.GetAclAsync(AttemptsPath)).Entries);
        await using var app = new JobApplication();
        await app.StartAsync(_one);
        Assert.Equal(Night, (await app.CompleteNextAsync()).ScheduledTime);
    }

    [Fact]
    public async Task A_rerun_is_refused_if_the_ACL_to_copy_is_masked_but_a_trigger_runs()
    {
        await StoreAsync([new(Permissions.Read | Permissions.Write, "world", "anyone"), new(Permissions.All, "digest", DigestIdentity.Create("a", "b"))]);
        var jobs = new ScheduledJobManager(_two);

        await Assert.ThrowsAsync<AccessDeniedException>(() => jobs.RerunAsync(Name, Night));
        await jobs.TriggerAsync(Name);

        Assert.Null(await _one.ExistsAsync(AttemptsPath));
        await using var app = new JobApplication();
        await app.StartAsync(_one);
        await app.CompleteNextAsync();
    }

    [Fact]
    public async Task A_run_without_details_can_be_canceled()
    {
        await StoreAsync(Acl.Open);
        var jobs = new ScheduledJobManager(_two);
        await jobs.TriggerAsync(Name);
        await using var app = new JobApplication();
        await app.StartAsync(_one);
        JobAttempt attempt = await app.NextAsync();
        await _two.DeleteAsync(AttemptsPath);

        Assert.True((await jobs.CancelAsync(Name)).IsCancellationRequested);

        await RecipeFixture.UntilCancelledAsync(attempt.Token);
    }

    [Fact]
    public async Task A_znode_that_may_not_be_read_is_not_taken_for_a_missing_one()
    {
        await StoreAsync(Acl.Open);
        await _one.CreateAsync(AttemptsPath, JobAttempts.None.ToBytes(), new() { Acl = [new(Permissions.Admin, "world", "anyone")] });
        var jobs = new ScheduledJobManager(_two);

        await Assert.ThrowsAsync<AccessDeniedException>(() => jobs.PauseAsync(Name));
        Assert.Contains(AttemptsPath, Assert.Single(await jobs.ListAsync()).Problem, StringComparison.Ordinal);
    }

    private async Task StoreAsync(IReadOnlyList<Acl> acl)
    {
        JobRecord record = new JobRules(JobSchedule.Parse("0 2 * * *"), skipsMissedRuns: false, "a").Create(Start);
        await _one.CreateAsync(StatePath, record.ToBytes(), new() { CreateParents = true, PersistentParents = true });
        await _one.SetAclAsync(StatePath, acl);
    }
}
