using Coordination.Client;

namespace Coordination.Recipes.Tests;

public abstract class JobLeaseContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Path = "/jobs/report";

    [Fact]
    public async Task A_job_runs_on_one_client_and_not_again_within_its_interval()
    {
        IJobLease local = _one.CreateJobLease(Path);
        IJobLease remote = _two.CreateJobLease(Path);
        await using (IJobRun? run = await local.TryBeginAsync(TimeSpan.FromHours(1)))
        {
            Assert.NotNull(run);
            Assert.Null(await remote.TryBeginAsync());
            Assert.True(await run.ConfirmAsync());
            Assert.True(await run.CompleteAsync());
            Assert.True(await run.CompleteAsync());
        }

        Assert.Null(await remote.TryBeginAsync(TimeSpan.FromHours(1)));
        Assert.Null(await local.TryBeginAsync(TimeSpan.FromHours(1)));
        await using IJobRun? again = await remote.TryBeginAsync();
        Assert.NotNull(again);
    }

    [Fact]
    public async Task A_job_can_run_again_at_once_after_a_failed_run_or_a_lost_session()
    {
        IJobLease local = _one.CreateJobLease(Path);
        IJobLease remote = _two.CreateJobLease(Path);
        IJobRun? failed = await local.TryBeginAsync(TimeSpan.FromHours(1));
        await failed!.DisposeAsync();
        await using IJobRun? second = await local.TryBeginAsync(TimeSpan.FromHours(1));
        Assert.NotNull(second);

        await Fixture.EndSessionAsync(_one);
        await RecipeFixture.UntilCancelledAsync(second.HandleLostToken);
        Assert.False(await second.CompleteAsync());

        await using IJobRun? third = await remote.TryBeginAsync(TimeSpan.FromHours(1));
        Assert.NotNull(third);
        Assert.True(third.FencingToken > second.FencingToken);
    }
}

public sealed class JobLeaseInMemoryTests() : JobLeaseContract(new FakeFixture());

public sealed class JobLeaseOnEmbeddedServerTests() : JobLeaseContract(new EmbeddedFixture());
