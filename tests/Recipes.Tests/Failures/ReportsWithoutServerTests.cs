namespace Coordination.Recipes.Tests;

public sealed class ReportsWithoutServerTests
{
    [Fact]
    public async Task A_unit_test_sees_what_a_worker_loop_reports()
    {
        await using var hold = new TestLeaderTerm();
        using var end = new CancellationTokenSource();
        var failure = new IOException();
        List<Exception?> reports = [];
        var tenant = new Partition("north", hold) { EndRequestedToken = end.Token, OnReport = reports.Add };
        var worker = new TenantWorker(() => reports.Count == 0 ? Task.FromException(failure) : end.CancelAsync());

        await worker.RunAsync(tenant, CancellationToken.None).WaitAsync(Testing.Hang.Limit);

        Assert.Equal([failure, null], reports);
    }

    [Fact]
    public async Task A_test_term_passes_on_its_reports()
    {
        var failure = new IOException();
        List<Exception?> reports = [];
        await using LeaderTerm term = new TestLeaderTerm { OnReport = reports.Add };

        term.ReportFailure(failure);
        term.ReportSuccess();

        Assert.Equal([failure, null], reports);
        Assert.Throws<ArgumentNullException>(() => term.ReportFailure(null!));
    }

    [Fact]
    public async Task Reports_change_neither_the_equality_nor_the_text_of_a_partition()
    {
        await using var hold = new TestLeaderTerm();
        var plain = new Partition("north", hold);
        Partition observed = plain with { OnReport = static _ => { } };

        plain.ReportFailure(new IOException());
        plain.ReportSuccess();

        Assert.Equal(plain, observed);
        Assert.Equal(plain.GetHashCode(), observed.GetHashCode());
        Assert.NotEqual(plain, plain with { Name = "south" });
        Assert.NotEqual(plain, plain with { Hold = null! });
        Assert.NotEqual(plain, plain with { EndRequestedToken = hold.EndRequestedToken });
        Assert.Equal($"Partition {{ Name = north, Hold = {hold.GetType()}, EndRequestedToken = {typeof(CancellationToken)} }}", observed.ToString());
        Assert.Throws<ArgumentNullException>(() => plain.ReportFailure(null!));
    }

    private sealed class TenantWorker(Func<Task> publish) : IPartitionedService
    {
        public async Task RunAsync(Partition partition, CancellationToken cancellationToken)
        {
            while (!partition.EndRequestedToken.IsCancellationRequested)
            {
                try
                {
                    await publish();
                    partition.ReportSuccess();
                }
                catch (IOException e)
                {
                    partition.ReportFailure(e);
                }
            }
        }
    }
}
