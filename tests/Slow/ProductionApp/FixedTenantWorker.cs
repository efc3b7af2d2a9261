using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.ProductionApp;

/// <summary>Shares the tenants that are configured at startup.</summary>
internal sealed class FixedTenantWorker(ICoordinationClient client, IConfiguration configuration, IHostEnvironment host) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => client
        .CreatePartitioner(TenantWork.Group, configuration.GetSection("Shop").Get<Shop>()!.Tenants)
        .RunAsync((tenant, end) => TenantWork.RunAsync(tenant, host, end), stoppingToken);
}
