using System.Net;
using Coordination.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans;
using Orleans.Configuration;
using Orleans.Hosting;
using Orleans.Runtime;

namespace Coordination.ReleaseData;

/// <summary>Writes an Orleans membership table without starting a silo.</summary>
internal static class OrleansRows
{
    public static async Task WriteAsync(ICoordinationClient client)
    {
        SiloBuilder builder = new();
        builder.UseCoordinationClustering().Services.AddSingleton(client).Configure<ClusterOptions>(static options => options.ClusterId = "shop");
        await using ServiceProvider services = builder.Services.BuildServiceProvider();
        IMembershipTable table = services.GetRequiredService<IMembershipTable>();
        DateTime start = new(2020, 1, 1, 0, 0, 0, DateTimeKind.Utc);
        MembershipEntry entry = new()
        {
            SiloAddress = SiloAddress.New(IPAddress.Parse("192.0.2.1"), 11111, 1),
            HostName = "host-1",
            SiloName = "silo-1",
            Status = SiloStatus.Active,
            ProxyPort = 30000,
            StartTime = start,
            IAmAliveTime = start.AddHours(1),
        };
        entry.AddSuspector(SiloAddress.New(IPAddress.Parse("192.0.2.2"), 11111, 2), start.AddHours(2));

        await table.InitializeMembershipTableAsync(true);
        await table.InsertRowAsync(entry, (await table.ReadAllAsync()).Version.Next());
    }

    private sealed class SiloBuilder : ISiloBuilder
    {
        public IServiceCollection Services { get; } = new ServiceCollection();

        public IConfiguration Configuration { get; } = new ConfigurationBuilder().Build();
    }
}
