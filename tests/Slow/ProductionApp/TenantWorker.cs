#if PARTITIONED_SERVICES
using System.Reactive.Linq;
#endif
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.ProductionApp;

#if PARTITIONED_SERVICES
/// <summary>Shares the tenants in the live configuration.</summary>
internal sealed class TenantWorker(IHostEnvironment host) : IPartitionedService
{
    public static void AddTo(WebApplicationBuilder builder) => builder.AddCoordination()
        .AddLiveOptions<Shop>("Shop")
        .AddPartitionedService<TenantWorker>(
            TenantWork.Group, static services => services.GetRequiredService<IObservable<Shop>>().Select(static shop => shop.Tenants));

    public Task RunAsync(Partition partition, CancellationToken cancellationToken) => TenantWork.RunAsync(partition, host, cancellationToken);
}
#else
/// <summary>Shares the tenants that are configured at startup, as an application had to until release 0.7.0.</summary>
internal sealed class TenantWorker(ICoordinationClient client, IConfiguration configuration, IHostEnvironment host) : BackgroundService
{
    public static void AddTo(WebApplicationBuilder builder) => builder.Services.AddHostedService<TenantWorker>();

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => client
        .CreatePartitioner(TenantWork.Group, configuration.GetSection("Shop").Get<Shop>()!.Tenants)
        .RunAsync((tenant, end) => TenantWork.RunAsync(tenant, host, end), stoppingToken);
}
#endif
