using System.Text;
using Coordination.Recipes.Doctor;

namespace Coordination.Recipes.Tests;

public sealed class CanceledRunTests
{
    private const string Canceled = """ "Failed","isManual":false,"error":"The run was canceled on request." """;

    [Fact]
    public void A_canceled_run_is_stored_as_every_release_stores_it()
    {
        JobRecord record = Parse(Canceled);

        Assert.Equal((ScheduledJobOutcome.Canceled, null), (record.Runs[0].Outcome, record.Runs[0].Error));
        Assert.Contains(Canceled.Trim(), Encoding.UTF8.GetString(record.ToBytes()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Succeeded", false)]
    [InlineData("Lost", false)]
    [InlineData("Failed", true)]
    public void A_cancellation_is_no_failure_and_does_not_hide_an_earlier_one(string earlier, bool isProblem)
    {
        JobRecord record = Parse(Canceled, $"\"{earlier}\"");

        Assert.Equal(isProblem, JobHealthCheck.Diagnose(record, DateTimeOffset.UnixEpoch) is not null);
        Assert.Equal(isProblem, RecipeFindings.Check(new ScheduledJobStatus("/report") { Instances = 1, Runs = record.Runs }) is not null);
    }

    private static JobRecord Parse(params string[] outcomes)
    {
        IEnumerable<string> runs = outcomes.Select(static outcome => $$"""
            {"scheduledTime":"1970-01-01T00:00:00Z","attempt":1,"startTime":"1970-01-01T00:00:00Z","instance":"a","fencingToken":5,"outcome":{{outcome}}}
            """);
        return JobRecord.Parse(new("/state", Encoding.UTF8.GetBytes($$"""{"version":1,"schedule":"@daily","runs":[{{string.Join(',', runs)}}]}"""), default));
    }
}
