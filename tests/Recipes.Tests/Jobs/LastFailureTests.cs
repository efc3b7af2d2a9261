namespace Coordination.Recipes.Tests;

public sealed class LastFailureTests
{
    [Fact]
    public void The_last_failure_outlasts_successes_and_cancellations()
    {
        var run = new ScheduledJobRun(DateTimeOffset.UnixEpoch, 1, DateTimeOffset.UnixEpoch, "web-1", 1, ScheduledJobOutcome.Running);
        ScheduledJobRun failed = run with { Outcome = ScheduledJobOutcome.Failed, Error = "IOException: full" };
        var record = new JobRecord(JobRecord.CurrentVersion, "@hourly", [failed]);

        for (int i = 0; i < 12; i++)
            record = record.WithNewRun(run).WithEndedRun(run with { Outcome = ScheduledJobOutcome.Succeeded }).WithNewRun(run).WithCanceledRun(run);

        Assert.DoesNotContain(failed, record.Runs);
        Assert.Equal(failed, JobRecord.Parse(new("/state", record.ToBytes(), default)).LastFailure);
    }
}
