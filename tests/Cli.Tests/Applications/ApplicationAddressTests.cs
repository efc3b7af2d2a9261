using Coordination.Cli.Applications;
using Coordination.Cli.Certificates;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Tests.Applications;

public sealed class ApplicationAddressTests
{
    private const string Settings = "ensemble/apps/orders/appsettings.Production.json";
    private const string Context = "ensemble/apps/orders/context.json";
    private const string Domain = ".zk-headless.shop.svc.cluster.local";
    private const string Service = "zk.shop.svc.cluster.local:2181";
    private const string OnePod = $"zk-1{Domain}:2181";
    private const string ThreePods = $"{OnePod},zk-2{Domain}:2181,zk-3{Domain}:2181";

    [Fact]
    public async Task Addresses_follow_the_ensemble_except_while_the_user_has_chosen_them()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        string first = server.Administrator.Hosts;
        string grown = $"{first},{first}";

        await server.SucceedAsync("app add orders");
        CommandResult changed = await server.SucceedAsync($"app add orders --context ensemble/context.json --server {grown}");
        AssertNames(server, grown);

        await server.SucceedAsync($"app add orders --app-servers {first}");
        CommandResult kept = await server.SucceedAsync($"app add orders --context ensemble/context.json --server {grown}");
        AssertNames(server, first);

        await server.SucceedAsync("app add orders --app-servers auto", $"app add orders --context ensemble/context.json --server {grown}");
        AssertNames(server, grown);
        Assert.Contains("restart", changed.Error, StringComparison.Ordinal);
        Assert.Contains("--app-servers auto", kept.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Settings)]
    [InlineData(Context)]
    public async Task Addresses_that_were_edited_by_hand_stay(string file)
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        await server.SucceedAsync("app add orders");
        string text = CertificateFile.ReadText(server.PathOf(file));
        PrivateFile.Write(server.PathOf(file), text.Replace(server.Administrator.Hosts, "zk.example:443", StringComparison.Ordinal));

        await server.SucceedAsync("app add orders", "app add orders");

        AssertNames(server, "zk.example:443");
    }

    [Theory]
    [InlineData(1, null, null, Service)]
    [InlineData(1, OnePod, null, Service)]
    [InlineData(1, ThreePods, ThreePods, Service)]
    [InlineData(3, Service, Service, ThreePods)]
    [InlineData(3, OnePod, null, ThreePods)]
    [InlineData(3, "127.0.0.1:9000", null, ThreePods)]
    [InlineData(3, Service, "", Service)]
    [InlineData(3, Service, null, Service)]
    [InlineData(3, "zk.example:443", ThreePods, "zk.example:443")]
    public void One_pod_is_reached_through_its_Service_and_several_by_their_names(int pods, string? earlier, string? generated, string expected)
    {
        var own = new ConnectionContext { Server = "127.0.0.1:9000", Tls = true, TlsServerName = "zk.shop.svc.cluster.local" };

        Assert.Equal(expected, ApplicationServers.Update(own, earlier, AddressRecord.Parse(generated), FirstOf(pods, Domain)).Servers.Hosts);
    }

    [Theory]
    [InlineData("zk-1:2281", "zk-1:2281,zk-2:2281,zk-3:2281")]
    [InlineData("zk-1:2281,zk-2:2282,zk-9:2281", "zk-1:2281,zk-2:2282,zk-3:2281")]
    [InlineData("a:1,b:1,c:1", "a:1,b:1,c:1")]
    public void Through_a_tunnel_the_hosts_follow_the_member_list_and_keep_their_ports(string earlier, string expected)
    {
        var own = new ConnectionContext { Server = "127.0.0.1:9000", Tls = true };

        Assert.All((string?[])[null, earlier], generated => Assert.Equal(expected, ApplicationServers.Update(own, earlier, AddressRecord.Parse(generated), FirstOf(3, "")).Servers.Hosts));
    }

    [Theory]
    [InlineData(3, "127.0.0.1:9000", null, "zk-1:2181,zk-2:2181,zk-3:2181")]
    [InlineData(3, "LocalHost:9000", null, "zk-1:2181,zk-2:2181,zk-3:2181")]
    [InlineData(3, "[::1]:9000", null, "zk-1:2181,zk-2:2181,zk-3:2181")]
    [InlineData(3, "127.0.0.1:9000", "zk-1:9000,zk-2:9000,zk-3:9000", "zk-1:2181,zk-2:2181,zk-3:2181")]
    [InlineData(1, "127.0.0.1:9000", null, "zk-1:2181")]
    [InlineData(1, "127.0.0.1:9000", "zk-1:443", "zk-1:443")]
    public void The_local_port_of_a_tunnel_does_not_reach_the_settings(int members, string tunnel, string? earlier, string expected)
    {
        var own = new ConnectionContext { Server = tunnel, Tls = true, TlsServerName = "zk-1" };

        Assert.Equal(expected, ApplicationServers.Update(own, earlier, AddressRecord.Parse(earlier), FirstOf(members, "")).Servers.Hosts);
    }

    [Theory]
    [InlineData(3, "zk-1:443", null, null, "zk-1:443,zk-2:443,zk-3:443")]
    [InlineData(1, "localhost:9000", null, null, "localhost:9000")]
    [InlineData(1, "localhost:9000", "zk-1", "localhost:9000", "localhost:9000")]
    public void The_published_ports_of_containers_stay(int members, string published, string? serverName, string? earlier, string expected)
    {
        var own = new ConnectionContext { Server = published, Tls = true, TlsServerName = serverName };

        Assert.Equal(expected, ApplicationServers.Update(own, earlier, AddressRecord.Parse(earlier), FirstOf(members, "")).Servers.Hosts);
    }

    private static EnsembleStatus FirstOf(int members, string domain) => new()
    {
        Configuration = QuorumConfiguration.Parse(string.Join('\n', Enumerable.Range(1, members).Select(id => $"server.{id}=zk-{id}{domain}:2888:3888"))),
        Servers = [new() { Address = "127.0.0.1:9000", Id = 1, Diagnostics = new Dictionary<string, string> { ["secure_client_port"] = "2181" } }],
    };

    private static void AssertNames(SecuredServer server, string addresses) => Assert.All(
        (string[])[Settings, Context],
        file => Assert.Contains($"\"{addresses}/apps/orders\"", CertificateFile.ReadText(server.PathOf(file)), StringComparison.Ordinal));
}
