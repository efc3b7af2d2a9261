using Coordination.Client;
using Coordination.Recipes;
using NSubstitute;

namespace Samples.UnitTests;

public sealed class PartitionedServiceTests
{
    [Fact]
    public async Task A_worker_runs_without_a_server()
    {
        var hold = Substitute.For<IFenced>();
        hold.FencingToken.Returns(7);
        using var end = new CancellationTokenSource();
        List<(string, long)> published = [];
        var worker = new TenantWorker((tenant, token) =>
        {
            published.Add((tenant, token));
            return end.CancelAsync();
        });

        await worker.RunAsync(new Partition("north", hold) { EndRequestedToken = end.Token }, CancellationToken.None);

        Assert.Equal([("north", 7)], published);
    }

    private sealed class TenantWorker(Func<string, long, Task> publish) : IPartitionedService
    {
        public async Task RunAsync(Partition partition, CancellationToken cancellationToken)
        {
            while (!partition.EndRequestedToken.IsCancellationRequested)
                await publish(partition.Name, partition.Hold.FencingToken);
        }
    }
}
