using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using NSubstitute;
using Orleans;
using Orleans.Configuration;
using Orleans.Hosting;
using Orleans.Runtime;

namespace Coordination.Integrations.Tests.Clustering;

/// <summary>Reads the membership table in tests/Releases. See eng/release-data/OrleansRows.cs for what was written.</summary>
public sealed class ReleasedRowsTests
{
    public static TheoryData<string> Releases => [.. ReleasedFiles.Since("0.1.1")];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task A_membership_row_written_by_an_earlier_release_can_be_read_and_updated(string release)
    {
        using TempDirectory copy = ReleasedFiles.Copy(release, "standalone");
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { DataDirectory = copy.Path });
        await using CoordinationClient client = ServerFixture.Connect(server.ConnectionString);
        IServiceCollection services = new ServiceCollection().AddSingleton<ICoordinationClient>(client)
            .Configure<ClusterOptions>(static options => options.ClusterId = "shop");
        ISiloBuilder builder = Substitute.For<ISiloBuilder>();
        builder.Services.Returns(services);
        builder.UseCoordinationClustering();
        await using ServiceProvider provider = services.BuildServiceProvider();
        IMembershipTable table = provider.GetRequiredService<IMembershipTable>();
        DateTime start = new(2020, 1, 1, 0, 0, 0, DateTimeKind.Utc);

        MembershipTableData stored = await table.ReadAllAsync();

        (MembershipEntry row, string etag) = Assert.Single(stored.Members);
        Assert.Equal(1, stored.Version.Version);
        Assert.Equal(
            ("192.0.2.1:11111@1", "host-1", "silo-1", SiloStatus.Active, 30000, start, start.AddHours(1)),
            (row.SiloAddress.ToParsableString(), row.HostName, row.SiloName, row.Status, row.ProxyPort, row.StartTime, row.IAmAliveTime));
        Assert.Equal(Tuple.Create(SiloAddress.FromParsableString("192.0.2.2:11111@2"), start.AddHours(2)), Assert.Single(row.SuspectTimes!));
        Assert.True(await table.UpdateRowAsync(row, etag, stored.Version.Next()));
    }
}
