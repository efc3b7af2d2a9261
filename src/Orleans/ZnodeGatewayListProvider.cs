using Orleans.Messaging;
using Orleans.Runtime;

namespace Coordination.OrleansClustering;

/// <summary>Lists the gateways of the active silos. It never writes, so read permission is enough.</summary>
/// <param name="refreshPeriod">How often Orleans reads the list.</param>
internal sealed class ZnodeGatewayListProvider(ClusterZnodes znodes, TimeSpan refreshPeriod) : IGatewayListProvider
{
    public TimeSpan MaxStaleness => refreshPeriod;

    bool IGatewayListProvider.IsUpdatable => true;

    public async Task<IList<Uri>> GetGatewaysAsync(CancellationToken cancellationToken = default)
    {
        // A client can start before the first silo has created the table.
        TableSnapshot? table = await znodes.ReadAllAsync(cancellationToken);
        return
        [
            .. from stored in table?.Rows ?? []
               let silo = stored.ToEntry()
               where silo.Status == SiloStatus.Active && silo.ProxyPort != 0
               select SiloAddress.New(silo.SiloAddress.Endpoint.Address, silo.ProxyPort, silo.SiloAddress.Generation).ToGatewayUri(),
        ];
    }

    Task IGatewayListProvider.InitializeGatewayListProvider() => Task.CompletedTask;

    Task<IList<Uri>> IGatewayListProvider.GetGateways() => GetGatewaysAsync(CancellationToken.None);
}
