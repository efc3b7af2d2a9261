using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Newtonsoft.Json;
using NSubstitute;
using Orleans;
using Orleans.Configuration;
using Orleans.Hosting;
using Orleans.Messaging;
using Orleans.Runtime;

namespace Coordination.Integrations.Tests.Clustering;

/// <summary>Tests the contracts of <see cref="IMembershipTable"/> and <see cref="IGatewayListProvider"/> without starting a silo.</summary>
public sealed class MembershipTableTests(ServerFixture fixture) : IClassFixture<ServerFixture>, IAsyncLifetime
{
    private static readonly DateTime Start = new(2026, 1, 2, 3, 4, 5, 670, DateTimeKind.Utc);

    private readonly string _chroot = ServerFixture.NewChroot();
    private readonly List<IAsyncDisposable> _owned = [];
    private CoordinationClient _client = null!;
    private IMembershipTable _table = null!;

    public async ValueTask InitializeAsync()
    {
        _client = Own(ServerFixture.Connect(fixture.Server.ConnectionString + _chroot));
        _table = Resolve<IMembershipTable>(_client);
        await _table.InitializeMembershipTableAsync(true);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable owned in Enumerable.Reverse(_owned))
            await owned.DisposeAsync();
    }

    [Fact]
    public async Task The_znodes_and_their_JSON_match_the_Orleans_ZooKeeper_provider()
    {
        MembershipEntry entry = Entry(1);
        entry.SiloName = "sil\u00f6 <\"1\">";
        entry.AddSuspector(Address(2), Start.AddTicks(1));

        await InsertAsync(entry);

        // The expected JSON is what Orleans's own provider writes: these properties, in this order, with Newtonsoft.Json.
        string expected = JsonConvert.SerializeObject(new
        {
            SiloAddress = new { SiloAddress = "10.0.0.1:11111@1" },
            HostName = "host",
            entry.SiloName,
            InstanceName = entry.SiloName,
            Status = "Active",
            ProxyPort = 30000,
            StartTime = Start,
            SuspectTimes = new[] { Tuple.Create(new { SiloAddress = "10.0.0.1:11111@2" }, Start.AddTicks(1)) },
        });
        Znode row = (await _client.TryGetAsync("/shop/10.0.0.1:11111@1"))!;
        Assert.Equal(expected, row.ReadText());
        Assert.Equal(0, row.Stat.EphemeralOwner);
        Assert.Equal(JsonConvert.SerializeObject(Start), (await _client.TryGetAsync(row.Path / "IAmAlive"))!.ReadText());
        Assert.Equal(1, (await _client.ExistsAsync("/shop"))!.Value.Version);
        Assert.Equal(entry.ToFullString(), (await _table.ReadAllAsync()).Members[0].Item1.ToFullString());
    }

    [Fact]
    public async Task Rows_of_older_providers_are_read_and_other_znodes_are_ignored()
    {
        await _client.CreateOrSetAsync("/shop/notes", "not a silo");
        await _client.CreateOrSetAsync("/shop/10.0.0.1:11111@1", """
            {"SiloAddress":{"SiloAddress":"10.0.0.1:11111@1"},"HostName":"host","InstanceName":"old","Status":"Dead","ProxyPort":0,
            "StartTime":"2026-01-02T03:04:05.67Z","SuspectTimes":null}
            """);

        MembershipEntry entry = Assert.Single((await _table.ReadAllAsync()).Members).Item1;

        Assert.Equal(("old", SiloStatus.Dead, Start, DateTimeKind.Utc), (entry.SiloName, entry.Status, entry.IAmAliveTime, entry.StartTime.Kind));
        await _table.CleanupDefunctSiloEntriesAsync(new DateTimeOffset(Start).AddDays(1));
        Assert.Equal(["notes"], (await _client.GetChildrenAsync("/shop")).Names);
    }

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("{}")]
    [InlineData("""{"SiloAddress":{"SiloAddress":"host"}}""")]
    public async Task The_error_for_an_unreadable_membership_row_names_its_znode(string json)
    {
        await _client.CreateOrSetAsync("/shop/10.0.0.1:11111@1", json);

        OrleansException error = await Assert.ThrowsAsync<OrleansException>(() => _table.ReadAllAsync());

        Assert.Contains("/shop/10.0.0.1:11111@1", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Inserting_a_row_requires_the_current_table_etag_and_an_unused_silo_address()
    {
        TableVersion empty = (await _table.ReadAllAsync()).Version;
        Assert.True(await _table.InsertRowAsync(Entry(1), empty.Next()));
        await _table.InitializeMembershipTableAsync(true);
        MembershipTableData missing = await _table.ReadRowAsync(Address(2));

        Assert.False(await _table.InsertRowAsync(Entry(2), empty.Next()));
        Assert.False(await _table.InsertRowAsync(Entry(2), new TableVersion(2, "-1")));
        Assert.False(await _table.InsertRowAsync(Entry(1), missing.Version.Next()));

        Assert.Empty(missing.Members);
        Assert.Equal((0, 1), (empty.Version, missing.Version.Version));
        MembershipTableData all = await _table.ReadAllAsync();
        Assert.Equal(missing.Version, all.Version);
        Assert.Single(all.Members);
    }

    [Fact]
    public async Task Updating_a_row_requires_an_existing_row_and_the_current_row_and_table_etags()
    {
        await InsertAsync(Entry(1, SiloStatus.Joining));
        MembershipTableData old = await _table.ReadRowAsync(Address(1));
        Assert.True(await _table.UpdateRowAsync(Entry(1), old.Members[0].Item2, old.Version.Next()));
        MembershipTableData now = await _table.ReadRowAsync(Address(1));

        Assert.False(await _table.UpdateRowAsync(Entry(1, SiloStatus.Dead), old.Members[0].Item2, now.Version.Next()));
        Assert.False(await _table.UpdateRowAsync(Entry(1, SiloStatus.Dead), now.Members[0].Item2, old.Version.Next()));
        Assert.False(await _table.UpdateRowAsync(Entry(1, SiloStatus.Dead), "-1", now.Version.Next()));
        Assert.False(await _table.UpdateRowAsync(Entry(2), now.Members[0].Item2, now.Version.Next()));

        MembershipTableData all = await _table.ReadAllAsync();
        Assert.Equal((2, SiloStatus.Active), (all.Version.Version, Assert.Single(all.Members).Item1.Status));
    }

    [Fact]
    public async Task A_heartbeat_changes_no_etag_and_a_row_update_never_decreases_IAmAliveTime()
    {
        await InsertAsync(Entry(1));
        MembershipTableData before = await _table.ReadAllAsync();

        await _table.UpdateIAmAliveAsync(Entry(1, SiloStatus.Stopping, heartbeatHours: 2));
        await _table.UpdateIAmAliveAsync(Entry(2));

        MembershipEntry alive = Assert.Single((await _table.ReadAllAsync()).Members).Item1;
        Assert.Equal((SiloStatus.Active, Start.AddHours(2)), (alive.Status, alive.IAmAliveTime));
        Assert.True(await _table.UpdateRowAsync(Entry(1), before.Members[0].Item2, before.Version.Next()));
        MembershipTableData after = await _table.ReadAllAsync();
        Assert.Equal(Start.AddHours(2), after.Members[0].Item1.IAmAliveTime);
        Assert.True(await _table.UpdateRowAsync(Entry(1, heartbeatHours: 3), after.Members[0].Item2, after.Version.Next()));
        Assert.Equal(Start.AddHours(3), (await _table.ReadAllAsync()).Members[0].Item1.IAmAliveTime);
    }

    [Fact]
    [SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly", Justification = "The call only configures the substitute.")]
    public async Task An_update_keeps_a_newer_heartbeat_that_is_written_while_it_runs()
    {
        await InsertAsync(Entry(1));
        MembershipTableData before = await _table.ReadAllAsync();
        int reads = 0;
        ICoordinationClient client = Substitute.For<ICoordinationClient>();
        client.BeginTransaction().Returns(_ => _client.BeginTransaction());
        client.TryGetAsync(default).ReturnsForAnyArgs(call => ReadThenBeatAsync(call.Arg<ZnodePath>()));

        Assert.True(await Resolve<IMembershipTable>(client)
            .UpdateRowAsync(Entry(1, SiloStatus.Stopping, heartbeatHours: 1), before.Members[0].Item2, before.Version.Next()));

        MembershipEntry stored = (await _table.ReadAllAsync()).Members[0].Item1;
        Assert.Equal((SiloStatus.Stopping, Start.AddHours(2)), (stored.Status, stored.IAmAliveTime));

        async ValueTask<Znode?> ReadThenBeatAsync(ZnodePath path)
        {
            Znode? read = await _client.TryGetAsync(path);
            if (++reads == 1)
                await _table.UpdateIAmAliveAsync(Entry(1, heartbeatHours: 2));
            return read;
        }
    }

    [Fact]
    public async Task Cleanup_removes_only_dead_rows_without_recent_activity()
    {
        MembershipEntry voted = Entry(3, SiloStatus.Dead);
        voted.AddSuspector(Address(1), Start.AddHours(2));
        MembershipEntry restarted = Entry(4, SiloStatus.Dead);
        restarted.StartTime = Start.AddHours(2);
        await InsertAsync(
            Entry(1), Entry(2, SiloStatus.Joining), voted, restarted, Entry(5, SiloStatus.Dead, heartbeatHours: 1), Entry(6, SiloStatus.Dead));
        DateTimeOffset cutoff = new DateTimeOffset(Start.AddHours(1)).ToOffset(TimeSpan.FromHours(9));

        await Task.WhenAll(_table.CleanupDefunctSiloEntriesAsync(cutoff), _table.CleanupDefunctSiloEntriesAsync(cutoff));

        MembershipTableData all = await _table.ReadAllAsync();
        Assert.Equal([1, 2, 3, 4, 5], all.Members.Select(static row => row.Item1.SiloAddress.Generation).Order());
        Assert.Equal(6, all.Version.Version);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Reading_the_membership_table_returns_a_consistent_result_despite_a_concurrent_write(int beforeRequest)
    {
        // Create so many rows that reading the table takes two requests.
        IZnodeTransaction rows = _client.BeginTransaction();
        foreach (string silo in Enumerable.Range(1, 130).Select(static i => Address(i).ToParsableString()))
            rows.Create($"/shop/{silo}", Encoding.UTF8.GetBytes(JsonConvert.SerializeObject(new { SiloAddress = new { SiloAddress = silo } })));
        Assert.True((await rows.TryCommitAsync()).Committed);
        ICoordinationClient client = InterruptedReads.Wrap(_client, beforeRequest, () => InsertAsync(Entry(500)));

        MembershipTableData all = await Resolve<IMembershipTable>(client).ReadAllAsync();

        Assert.Equal((1, 131), (all.Version.Version, all.Members.Count));
    }

    [Fact]
    public async Task Exactly_one_of_several_concurrent_writes_based_on_the_same_table_version_succeeds()
    {
        TableVersion next = (await _table.ReadAllAsync()).Version.Next();

        bool[] inserted = await Task.WhenAll(Enumerable.Range(1, 8).Select(i => _table.InsertRowAsync(Entry(i), next)));

        Assert.Single(inserted, static won => won);
        Assert.Single((await _table.ReadAllAsync()).Members);
    }

    [Fact]
    public async Task A_write_whose_reply_is_lost_is_applied_once_and_reported_as_applied()
    {
        EmbeddedLink link = Own(fixture.Server.OpenLink());
        IMembershipTable table = Resolve<IMembershipTable>(Own(ServerFixture.Connect(link.ConnectionString + _chroot)), "other");

        await LosingReplyAsync(() => table.InitializeMembershipTableAsync(true));
        await LosingReplyAsync(async () => Assert.True(await table.InsertRowAsync(Entry(1), new TableVersion(1, "0"))));
        await LosingReplyAsync(async () => Assert.True(await table.UpdateRowAsync(Entry(1, SiloStatus.Dead), "0", new TableVersion(2, "1"))));
        await LosingReplyAsync(() => table.UpdateIAmAliveAsync(Entry(1, heartbeatHours: 1)));
        await LosingReplyAsync(() => table.CleanupDefunctSiloEntriesAsync(new DateTimeOffset(Start).AddDays(1)));

        MembershipTableData all = await table.ReadAllAsync();
        Assert.Equal((2, 0), (all.Version.Version, all.Members.Count));

        async Task LosingReplyAsync(Func<Task> write)
        {
            Task lost = link.LoseNextReplyAsync();
            await write();
            await lost.WaitAsync(Hang.Limit);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task An_insert_whose_request_is_lost_does_not_mistake_another_silos_write_for_its_own(int otherWrites)
    {
        await InsertAsync([.. Enumerable.Range(1, otherWrites).Select(static i => Entry(i, SiloStatus.Joining))]);
        IZnodeTransaction lost = Substitute.For<IZnodeTransaction>();
        lost.Set(default, default).ReturnsForAnyArgs(lost);
        lost.Create(default).ReturnsForAnyArgs(lost);
        lost.When(static transaction => transaction.TryCommitAsync(Arg.Any<CancellationToken>()).AsTask()).Throw(new OutcomeUnknownException("Lost."));
        ICoordinationClient client = InterruptedReads.Wrap(_client, beforeRequest: 0, static () => Task.CompletedTask);
        client.BeginTransaction().Returns(_ => lost, _ => _client.BeginTransaction());

        Task<bool> insert = Resolve<IMembershipTable>(client).InsertRowAsync(Entry(1), new TableVersion(1, "0"));

        if (otherWrites == 1)
            Assert.False(await insert);
        else
            await Assert.ThrowsAsync<OutcomeUnknownException>(() => insert);
    }

    [Fact]
    public async Task A_denied_write_throws_instead_of_looking_like_a_conflict()
    {
        await _client.SetAclAsync("/shop", Acl.ReadOnly);

        await Assert.ThrowsAsync<AccessDeniedException>(() => _table.InsertRowAsync(Entry(1), new TableVersion(1, "0")));
    }

    [Fact]
    public async Task Deleting_a_cluster_leaves_other_clusters_and_foreign_znodes()
    {
        await InsertAsync(Entry(1));
        await _client.CreateOrSetAsync("/config/vat", "19");

        await _table.DeleteMembershipTableEntriesAsync("config");
        await _table.DeleteMembershipTableEntriesAsync("missing");
        Assert.Single((await _table.ReadAllAsync()).Members);
        await _table.DeleteMembershipTableEntriesAsync("shop");

        Assert.Null(await _client.ExistsAsync("/shop"));
        Assert.NotNull(await _client.ExistsAsync("/config/vat"));
        await Assert.ThrowsAsync<OrleansException>(() => _table.ReadAllAsync());
        await Assert.ThrowsAsync<OrleansException>(() => _table.InsertRowAsync(Entry(1), new TableVersion(1, "0")));
    }

    [Fact]
    public async Task The_gateways_are_the_active_silos_with_a_gateway_port()
    {
        MembershipEntry closed = Entry(3);
        closed.ProxyPort = 0;
        MembershipEntry ipv6 = Entry(4);
        ipv6.SiloAddress = SiloAddress.New(IPAddress.Parse("fd00::1"), 11111, 4);
        await InsertAsync(Entry(1), Entry(2, SiloStatus.ShuttingDown), closed, ipv6);

        IList<Uri> gateways = await Resolve<IGatewayListProvider>(_client).GetGatewaysAsync();

        Assert.Equal(
            ["gwy.tcp://10.0.0.1:30000/1", "gwy.tcp://[fd00::1]:30000/4"], gateways.Select(static uri => uri.ToString()).Order(StringComparer.Ordinal));
        Assert.Empty(await Resolve<IGatewayListProvider>(_client, "not-started").GetGatewaysAsync());
    }

    [Theory]
    [InlineData("")]
    [InlineData("..")]
    [InlineData("shop/")]
    public void A_cluster_id_that_is_not_a_valid_path_is_rejected(string clusterId) => Assert.Contains(
        "ClusterId",
        Assert.Throws<OrleansConfigurationException>(() => Resolve<IMembershipTable>(_client, clusterId)).Message,
        StringComparison.Ordinal);

    [Fact]
    public void A_missing_client_fails_with_advice_to_call_AddCoordination() => Assert.Contains(
        "AddCoordination",
        Assert.Throws<OrleansConfigurationException>(() => Resolve<IMembershipTable>(client: null)).Message,
        StringComparison.Ordinal);

    private static SiloAddress Address(int generation) => SiloAddress.New(IPAddress.Parse("10.0.0.1"), 11111, generation);

    private static MembershipEntry Entry(int generation, SiloStatus status = SiloStatus.Active, int heartbeatHours = 0) => new()
    {
        SiloAddress = Address(generation),
        HostName = "host",
        SiloName = "silo",
        Status = status,
        ProxyPort = 30000,
        StartTime = Start,
        IAmAliveTime = Start.AddHours(heartbeatHours),
    };

    private async Task InsertAsync(params MembershipEntry[] entries)
    {
        foreach (MembershipEntry entry in entries)
            Assert.True(await _table.InsertRowAsync(entry, (await _table.ReadAllAsync()).Version.Next()));
    }

    private T Own<T>(T resource)
        where T : IAsyncDisposable
    {
        _owned.Add(resource);
        return resource;
    }

    private T Resolve<T>(ICoordinationClient? client, string clusterId = "shop")
        where T : notnull
    {
        var builder = new BareBuilder();
        if (client is not null)
            builder.Services.AddSingleton(client);
        builder.Services.Configure<ClusterOptions>(options => options.ClusterId = clusterId);
        ((ISiloBuilder)builder).UseCoordinationClustering();
        ((IClientBuilder)builder).UseCoordinationClustering();
        return Own(builder.Services.BuildServiceProvider()).GetRequiredService<T>();
    }

    /// <summary>A builder without Orleans's default services, which take a second to set up.</summary>
    private sealed class BareBuilder : ISiloBuilder, IClientBuilder
    {
        public IServiceCollection Services { get; } = new ServiceCollection();

        public IConfiguration Configuration { get; } = new ConfigurationBuilder().Build();
    }
}
