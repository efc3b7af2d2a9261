using Coordination.Client;

namespace Coordination.Recipes.Tests;

/// <summary>Completes one run of a job, while another client repeatedly starts a run of the same job without completing it.</summary>
internal sealed class JobLeaseScenario : Scenario
{
    private static readonly TimeSpan Interval = TimeSpan.FromDays(1);

    private bool? _isNoted = false;

    public override async Task RunCompetitorAsync(ScenarioContext context, CancellationToken stop)
    {
        IJobLease job = context.Others.CreateJobLease(context.Root / "job");
        while (true)
        {
            await using (IJobRun? run = await job.TryBeginAsync(cancellationToken: stop))
            {
                if (run is not null)
                {
                    using IDisposable work = context.CompetitorWork("job", run.HandleLostToken);
                    await Task.Delay(1, stop);
                }
            }

            await Task.Delay(10, stop);
        }
    }

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        IJobLease job = context.Client.CreateJobLease(context.Root / "job");
        while (_isNoted == false)
        {
            await using IJobRun? run = await TryBeginAsync(job, cancellationToken);
            if (run is null)
            {
                await Task.Delay(1, cancellationToken);
                continue;
            }

            using IDisposable work = context.Work("job", run.HandleLostToken);
            bool isNoted = false;
            _isNoted = await ScenarioContext.IsSureAsync(async () => isNoted = await run.CompleteAsync(cancellationToken)) ? isNoted : null;
        }
    }

    public override async Task CheckAsync(ScenarioContext context)
    {
        int notes = (await context.Others.ExistsAsync(context.Root / "job"))?.Version ?? 0;
        if (_isNoted is { } isNoted)
            Assert.Equal(isNoted, notes > 0);

        // The lease of a cancelled job run is released in the background.
        await RecipeFixture.UntilChildrenAsync(context.Others, $"{context.Root}/job/running", 0);
        await using IJobRun? run = await context.Others.CreateJobLease(context.Root / "job").TryBeginAsync(Interval);
        Assert.Equal(notes == 0, run is not null);
    }

    /// <summary>Tries once to begin the job, and returns null after a connection failure.</summary>
    private static async Task<IJobRun?> TryBeginAsync(IJobLease job, CancellationToken cancellationToken)
    {
        try
        {
            return await job.TryBeginAsync(Interval, cancellationToken);
        }
        catch (Exception e) when (e is OutcomeUnknownException or SessionLostException or ConnectionUnavailableException)
        {
            return null;
        }
    }
}
