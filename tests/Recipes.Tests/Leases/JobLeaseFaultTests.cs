using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

public sealed class JobLeaseFaultTests : IAsyncDisposable
{
    private const string Path = "/jobs/faults";

    private readonly FakeFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task CompleteAsync_reports_the_actual_outcome_after_a_lost_reply_and_session_expiry(bool isNoted)
    {
        FakeClient client = _fixture.NewClient();
        await using IJobRun? run = await client.CreateJobLease(Path).TryBeginAsync();
        Once(client, isNoted, () =>
        {
            client.ExpireSession();
            throw new OutcomeUnknownException("The reply was lost.");
        });

        Assert.Equal(isNoted, await run!.CompleteAsync());
    }

    [Fact]
    public async Task CompleteAsync_keeps_retrying_through_an_outage_after_a_lost_reply()
    {
        FakeClient client = _fixture.NewClient();
        await using IJobRun? run = await client.CreateJobLease(Path).TryBeginAsync();
        int outage = 3;
        Once(client, after: true, () =>
        {
            client.Before = (_, path, _) =>
                outage-- > 0 ? throw new ConnectionUnavailableException("No server responds.", path) : Task.CompletedTask;
            throw new OutcomeUnknownException("The reply was lost.");
        });

        Assert.True(await run!.CompleteAsync());
        Assert.True(outage < 0);
    }

    [Fact]
    public async Task The_outcome_of_CompleteAsync_is_unknown_if_an_outage_outlasts_the_session()
    {
        FakeClient client = _fixture.NewClient();
        await using IJobRun? run = await client.CreateJobLease(Path).TryBeginAsync();
        Once(client, after: true, () =>
        {
            client.Before = static (_, path, _) => throw new ConnectionUnavailableException("No server responds.", path);
            client.NoticeLoss();
            throw new OutcomeUnknownException("The reply was lost.");
        });

        await Assert.ThrowsAsync<OutcomeUnknownException>(async () => await run!.CompleteAsync());
    }

    /// <summary>Callers may reuse the options of their other locks, so a job lease must accept any <c>ContenderNaming</c>.</summary>
    [Fact]
    public async Task A_job_lease_uses_the_identity_and_HoldPolicy_from_its_lock_options()
    {
        FakeClient client = _fixture.NewClient();
        var options = new LockOptions { Identity = "auditor", Policy = HoldPolicy.Standard, Naming = ContenderNaming.Medallion };
        await using IJobRun? run = await client.CreateJobLease(Path, options).TryBeginAsync();
        Assert.NotNull(run);

        Assert.Equal("auditor", (await client.CreateLock(Path + "/running").InspectAsync()).Holder!.Identity);
        Assert.True(await run.CompleteAsync());
        Assert.Equal($"auditor {run.FencingToken}", Encoding.UTF8.GetString(_fixture.Tree.Find(Path)!.Data.Span));
        client.Flap();
        await RecipeFixture.UntilCancelledAsync(run.HandleLostToken);
    }

    /// <summary>Runs an action once, before or after the next transaction takes effect.</summary>
    private static void Once(FakeClient client, bool after, Action act)
    {
        Task Hook(string step, ZnodePath path, CancellationToken cancellationToken)
        {
            if (step == "multi")
            {
                client.Before = client.After = null;
                act();
            }

            return Task.CompletedTask;
        }

        if (after)
            client.After = Hook;
        else
            client.Before = Hook;
    }
}
