using System.Net;
using Coordination.Client;
using Coordination.DistributedLockAdapter;
using Coordination.Integrations.Tests;
using Coordination.Testing;
using Medallion.Threading;
using Microsoft.Extensions.DependencyInjection;
using NSubstitute;
using Orleans.Configuration;

namespace Coordination.Integrations.Slow.Tests;

[Trait("Category", "Gate")]
public sealed class ApacheTests
{
    [Fact]
    public async Task The_Orleans_membership_table_and_the_DistributedLock_adapter_work_with_Apache_ZooKeeper()
    {
        Peers.Require(Peer.Apache);
        await using ApacheServer server = await ApacheServer.StartAsync();
        ISiloBuilder silo = Substitute.For<ISiloBuilder>();
        silo.Services.Returns(new ServiceCollection());
        silo.Services.Configure<ClusterOptions>(static options => options.ClusterId = "shop")
            .AddCoordination(ServerFixture.Options(server.ConnectionString));
        await using ServiceProvider services = silo.UseCoordinationClustering().Services.BuildServiceProvider();
        IMembershipTable table = services.GetRequiredService<IMembershipTable>();
        var entry = new MembershipEntry { SiloAddress = SiloAddress.New(IPAddress.Loopback, 11111, 1), Status = SiloStatus.Active };

        await table.InitializeMembershipTableAsync(true);
        TableVersion first = (await table.ReadAllAsync()).Version.Next();
        Assert.True(await table.InsertRowAsync(entry, first));
        MembershipTableData row = await table.ReadRowAsync(entry.SiloAddress);
        entry.Status = SiloStatus.Dead;
        Assert.False(await table.UpdateRowAsync(entry, row.Members[0].Item2, first));
        Assert.True(await table.UpdateRowAsync(entry, row.Members[0].Item2, row.Version.Next()));
        await table.CleanupDefunctSiloEntriesAsync(DateTimeOffset.UtcNow);
        Assert.Empty((await table.ReadAllAsync()).Members);

        var locks = new CoordinationDistributedSynchronizationProvider(services.GetRequiredService<ICoordinationClient>());
        foreach (string name in (string[])["", "\0/\U0001F512", string.Concat(Enumerable.Repeat("a/", 31)).PadRight(1024, '\uFFFD')])
        {
            await using IDistributedSynchronizationHandle handle = await locks.AcquireLockAsync(name, TimeSpan.Zero);
            Assert.Null(await locks.TryAcquireLockAsync(name));
        }
    }
}
