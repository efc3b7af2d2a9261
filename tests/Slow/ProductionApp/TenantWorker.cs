using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.ProductionApp;

/// <summary>Shares the tenants in the live configuration. With <c>--failing true</c>, all its work throws.</summary>
internal sealed class TenantWorker(IHostEnvironment host, IConfiguration configuration) : IPartitionedService
{
    public static void AddTo(WebApplicationBuilder builder) => builder.AddCoordination()
        .AddLiveOptions<Shop>("Shop")
        .AddPartitionedService<TenantWorker>(
            TenantWork.Group, static services => services.GetRequiredService<IObservable<Shop>>().Select(static shop => shop.Tenants));

    public Task RunAsync(Partition partition, CancellationToken cancellationToken)
    {
        if (!configuration.GetValue<bool>("failing"))
            return TenantWork.RunAsync(partition, host, cancellationToken);

        Console.WriteLine($"tenant failed {partition.Name} {partition.Hold.FencingToken}");
        throw new IOException("The connection string is wrong.");
    }
}
