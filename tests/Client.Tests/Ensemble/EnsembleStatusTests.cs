using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

public sealed class EnsembleStatusTests : TlsClientSetup
{
    private static readonly EnsembleStatusOptions WithMetrics = new() { IncludeMetrics = true };
    private static readonly EnsembleStatusOptions ShortTimeout = new() { Timeout = TimeSpan.FromMilliseconds(50) };

    [Fact]
    public async Task Status_lists_a_standalone_server_and_explains_why_a_second_server_is_unreachable()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Cancellation);
        string stopped = $"127.0.0.1:{LoopbackPort.Free()}";
        await using CoordinationClient client = TestClient.Create($"{server.ConnectionString},{stopped}/shop");

        EnsembleStatus status = await client.GetEnsembleStatusAsync(WithMetrics, Cancellation);

        EnsembleServer running = Assert.Single(status.Servers, static one => one.Role == ServerRole.Standalone);
        Assert.True(status.HasQuorum);
        Assert.StartsWith("3.9.4-coordination", running.Version, StringComparison.Ordinal);
        Assert.True(running.ZnodeCount > 0);
        Assert.Equal("standalone", running.Metrics["zk_server_state"]);
        Assert.NotNull(Assert.Single(status.Servers, one => one.Address == stopped && one.Role == ServerRole.Unreachable).Problem);
    }

    [Fact]
    public async Task Status_shows_the_id_of_each_member_and_lists_a_stopped_member_as_unreachable()
    {
        LinuxOnly.Require();
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, new() { TimeProvider = new ObservedTimeProvider() }, Cancellation);
        await using CoordinationClient client = TestClient.Create(ensemble.ConnectionString);

        EnsembleStatus status = await WaitAsync(client, static status => status.Servers.All(static server => server.Lag == 0));
        Assert.Equal([1, 2, 3], status.Servers.Select(static server => server.Id));
        Assert.Equal(3, status.Configuration!.Members.Count);

        EnsembleServer follower = status.Servers.First(static server => server.Role == ServerRole.Follower);
        await ensemble.StopAsync(follower.Id!.Value, Cancellation);
        status = await WaitAsync(client, static status => status.Leader is not null);
        Assert.Equal(ServerRole.Unreachable, Assert.Single(status.Servers, server => server.Address == follower.Address).Role);
    }

    [Fact]
    public async Task The_status_is_read_through_TLS_with_only_srvr_allowed()
    {
        using X509Certificate2 certificate = Authority.Issue("CN=localhost", use: TestAuthority.ServerUse);
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(
            new()
            {
                TimeProvider = new FakeTimeProvider(),
                Configure = options =>
                {
                    options.Tls.Port = 0;
                    options.Tls.Certificate = certificate;
                    options.Tls.TrustedRoots.Add(Authority.Root);
                    options.FourLetterWords = new HashSet<string>(StringComparer.Ordinal) { "srvr" };
                },
            },
            Cancellation);
        WriteClient("client.pem");
        string address = $"127.0.0.1:{server.SecurePort}";
        await using CoordinationClient secure = TestClient.Create(address, options => Enable(options, "client.pem"));
        await using CoordinationClient plain = TestClient.Create(address, clock: new FakeTimeProvider());

        EnsembleServer response = Assert.Single((await secure.GetEnsembleStatusAsync(WithMetrics, Cancellation)).Servers);
        Task<EnsembleStatus> asking = plain.GetEnsembleStatusAsync(WithMetrics, Cancellation).AsTask();
        EnsembleServer rejection = Assert.Single((await asking.WaitAsync(Hang.Limit, Cancellation)).Servers);

        Assert.Equal(ServerRole.Standalone, response.Role);
        Assert.Equal(new DateTimeOffset(certificate.NotAfter), response.CertificateExpiry);
        Assert.Empty(response.Metrics);
        Assert.Equal(ServerRole.Unreachable, rejection.Role);
        Assert.Contains("TLS", rejection.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_status_query_to_an_unresponsive_server_times_out()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var clock = new ObservedTimeProvider();
        await using CoordinationClient client = TestClient.Create(listener.LocalEndpoint.ToString()!, clock: clock);

        Task<EnsembleStatus> asking = client.GetEnsembleStatusAsync(ShortTimeout, Cancellation).AsTask();
        await clock.AdvanceToTimerAsync(ShortTimeout.Timeout);
        EnsembleStatus status = await asking;

        Assert.False(status.HasQuorum);
        Assert.Equal("No answer within 50 ms. If this is a secure port, enable TLS.", Assert.Single(status.Servers).Problem);
    }

    [Theory]
    [InlineData("0.25")]
    [InlineData("0,25")]
    public void Apache_ZooKeeper_status_reply_is_parsed_in_any_locale(string average)
    {
        var reply = new StringBuilder("Zookeeper version: 3.8.0-5a02a05, built on 2022-02-25 08:49 UTC\r\n")
            .Append("Latency min/avg/max: 0/").Append(average).Append("/12\r\nReceived: 9\r\nSent: 8\r\nConnections: 2\r\nOutstanding: 1\r\n")
            .Append("Zxid: 0x20000001f\r\nMode: follower\r\nNode count: 5\r\n");

        EnsembleServer server = StatusReplies.ParseStatus(new() { Address = "zk1:2181" }, reply.ToString());

        Assert.Equal((ServerRole.Follower, Zxid.Create(2, 31), "3.8.0-5a02a05"), (server.Role, server.Zxid!.Value, server.Version));
        Assert.Equal(TimeSpan.FromMicroseconds(250), server.AverageLatency);
        Assert.Equal([9, 2, 1, 5], new[] { server.PacketsReceived, server.Connections, server.OutstandingRequests, server.ZnodeCount });
    }

    [Theory]
    [InlineData("This ZooKeeper instance is not currently serving requests\n", ServerRole.NotServing)]
    [InlineData("HTTP/1.1 400 Bad Request\r\n", ServerRole.Unreachable)]
    public void A_server_reply_that_is_not_a_status_report_yields_an_explanation(string reply, ServerRole role)
    {
        EnsembleServer server = StatusReplies.ParseStatus(new() { Address = "zk1:2181" }, reply);

        Assert.Equal(role, server.Role);
        Assert.NotNull(server.Problem);
    }

    [Theory]
    [InlineData(0x3_00000010, 0x3_0000000a, 6L)]
    [InlineData(0x3_00000010, 0x3_00000012, 0L)]
    [InlineData(0x3_00000000, 0x2_00000999, 0L)]
    [InlineData(0x3_00000004, 0x1_00000999, 4L)]
    [InlineData(0x3_00000004, 0x4_00000001, null)]
    public void Follower_lag_counts_only_the_transactions_of_the_leaders_current_epoch(long leader, long follower, long? lag) =>
        Assert.Equal(lag, StatusReplies.Lag(
            new() { Address = "b", Role = ServerRole.Follower, Zxid = new Zxid(follower) },
            new() { Address = "a", Role = ServerRole.Leader, Zxid = new Zxid(leader) }));

    private static async Task<EnsembleStatus> WaitAsync(CoordinationClient client, Func<EnsembleStatus, bool> condition)
    {
        EnsembleStatus status = new();
        await Eventually.HoldsAsync(
            async () => condition(status = await client.GetEnsembleStatusAsync(WithMetrics, Cancellation)),
            () => string.Join('\n', status.Servers));
        return status;
    }
}
