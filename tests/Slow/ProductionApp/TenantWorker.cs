#if PARTITIONED_SERVICES
using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.ProductionApp;

/// <summary>Shares the tenants in the live configuration.</summary>
internal sealed class TenantWorker(IHostEnvironment host) : IPartitionedService
{
    public static void AddTo(WebApplicationBuilder builder) => builder.AddCoordination()
        .AddLiveOptions<Shop>("Shop")
        .AddPartitionedService<TenantWorker>(
            TenantWork.Group, static services => services.GetRequiredService<IObservable<Shop>>().Select(static shop => shop.Tenants));

    public Task RunAsync(Partition partition, CancellationToken cancellationToken) => TenantWork.RunAsync(partition, host, cancellationToken);
}
#endif
