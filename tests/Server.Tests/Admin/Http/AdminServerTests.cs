using System.Collections;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Coordination.Protocol;
using Coordination.Server.Admin;
using Coordination.Server.Configuration;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Runtime.Persistence;
using Coordination.Testing;

namespace Coordination.Server.Tests.Admin.Http;

public sealed class AdminServerTests : IDisposable
{
    private const string Provider = "metricsProvider.className=org.apache.zookeeper.metrics.";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("", false, false)]
    [InlineData("admin.enableServer=true", true, false)]
    [InlineData("admin.serverPort=9090", true, false)]
    [InlineData("admin.enableServer=false admin.serverPort=9090", false, false)]
    [InlineData("admin.serverPort=9090 admin.enableServer=false", false, false)]
    [InlineData("admin.serverAddress=127.0.0.1 admin.forceHttps=true", false, false)]
    [InlineData(Provider + "prometheus.PrometheusMetricsProvider", false, true)]
    [InlineData("metricsProvider.httpPort=7070", false, true)]
    [InlineData(Provider + "impl.DefaultMetricsProvider metricsProvider.httpPort=7070", false, false)]
    public void Admin_HTTP_port_opens_only_if_configured(string settings, bool admin, bool prometheus)
    {
        CoordinationServerOptions options = Read(settings.Split(' ')).Options;
        Assert.Equal((admin, prometheus), (options.Admin.IsOn, options.Prometheus.IsOn));
    }

    [Theory]
    [InlineData("admin.forceHttps=true", "admin.forceHttps requires a certificate")]
    [InlineData("admin.portUnification=true", "admin.portUnification requires a certificate")]
    [InlineData("admin.needClientAuth=true", "admin.needClientAuth requires admin.forceHttps")]
    [InlineData("admin.forceHttps=true admin.needClientAuth=true ssl.quorum.keyStore.location=/k.pem", "requires trusted certificates")]
    public void Incomplete_HTTPS_settings_prevent_the_start(string settings, string expected) => Assert.Contains(
        expected, Assert.Throws<ServerConfigurationException>(() => Read(["admin.serverPort=0", .. settings.Split(' ')])).Message,
            StringComparison.Ordinal);

    [Fact]
    public void HTTP_ports_default_to_all_interfaces_with_zoo_cfg_and_to_loopback_with_options_set_in_code()
    {
        (CoordinationServerOptions file, CoordinationServerOptions hosted) = (Read([]).Options, new());
        Assert.Equal((WildcardAddress.Address, WildcardAddress.Address), (file.Admin.ListenAddress, file.Prometheus.ListenAddress));
        Assert.Equal((IPAddress.Loopback, IPAddress.Loopback), (hosted.Admin.ListenAddress, hosted.Prometheus.ListenAddress));
    }

    [Fact]
    public async Task Server_without_HTTP_ports_creates_no_HTTP_host()
    {
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path));
        Assert.Null(server.Host.Http);
    }

    [Fact]
    public async Task Metrics_port_that_is_in_use_prevents_the_start_with_an_error_that_names_the_setting()
    {
        using TcpListener taken = new(IPAddress.Loopback, 0);
        taken.Start();
        CoordinationServerOptions options = HttpProbe.Options(_directory.Path);
        options.Prometheus.Port = ((IPEndPoint)taken.LocalEndpoint).Port;
        options.Prometheus.Enabled = true;
        IOException error = await Assert.ThrowsAsync<IOException>(() => TestServer.StartAsync(options));
        Assert.Contains("metricsProvider.httpPort", error.Message, StringComparison.Ordinal);

        // Like Apache, the server ignores the metrics port if metricsProvider.className is not set.
        options.Prometheus.Enabled = null;
        await using TestServer next = await TestServer.StartAsync(options);
        await next.AssertServesNewClientAsync();
        Assert.Contains(next.Log, static line => line.Contains("metricsProvider.httpPort", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Every_read_only_command_responds_under_each_of_its_aliases()
    {
        await using TestServer server = await TestServer.StartAsync(HttpProbe.Options(_directory.Path));
        string index = (await server.Host.GetAsync("/commands")).Text;
        foreach (AdminCommand command in AdminCommands.All.Where(static command => !command.IsProtected))
        {
            Assert.Contains($"<a href=\"/commands/{command.Name}\">{command.Name}</a>\n<br/>\n", index, StringComparison.Ordinal);
            foreach (string name in command.Names)
            {
                HttpReply reply = await server.Host.GetAsync($"/commands/{name}");
                Assert.Equal((HttpStatusCode.OK, "application/json"), (reply.Status, reply.Headers["Content-Type"]));
                Assert.Equal(command.Name, reply.Json.GetProperty("command").GetString());
                Assert.Equal(command.Name == "leader" ? "server is not initialized" : null, reply.Error);
            }
        }
    }

    [Fact]
    public async Task JSON_responses_match_Apache_even_if_a_znode_path_has_special_characters()
    {
        await using TestServer server = await TestServer.StartAsync(HttpProbe.Options(_directory.Path));
        using RawClient client = await server.ConnectAsync();
        await client.CallAsync(OpCode.Exists, new ExistsRequest("/ü \":{[,\\", Watch: true));

        Assert.Equal("{\n  \"command\" : \"ruok\",\n  \"error\" : null\n}", (await server.Host.GetAsync("/commands/ruok")).Text);
        Assert.Equal(
            $"{{\n  \"path_to_session_ids\" : {{\n    \"/ü \\\":{{[,\\\\\" : [ {client.Session.SessionId} ]\n  }},\n"
            + "  \"command\" : \"watches_by_path\",\n  \"error\" : null\n}",
            (await server.Host.GetAsync("/commands/wchp")).Text);
    }

    [Fact]
    public async Task Large_HTTP_response_arrives_complete_although_it_is_written_in_many_chunks()
    {
        await using TestServer server = await TestServer.StartAsync(HttpProbe.Options(_directory.Path));
        using RawClient client = await server.ConnectAsync();
        string[] paths = [.. Enumerable.Range(0, 100).Select(static i => $"/{i:000}{new string('"', 1000)}")];
        foreach (string path in paths)
            await client.CallAsync(OpCode.Exists, new ExistsRequest(path, Watch: true));

        JsonElement sessions = (await server.Host.GetAsync("/commands/watches")).Json.GetProperty("session_id_to_watched_paths");
        Assert.Equal(paths, sessions.GetProperty($"{client.Session.SessionId}").EnumerateArray()
            .Select(static path => path.GetString()!).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("/zk/", "/zk")]
    [InlineData("zk", "/zk")]
    [InlineData("/", "")]
    public async Task Admin_commands_are_served_under_the_configured_URL_path(string configured, string prefix)
    {
        CoordinationServerOptions options = HttpProbe.Options(_directory.Path);
        options.Admin.CommandPath = configured;
        await using TestServer server = await TestServer.StartAsync(options);

        Assert.Null((await server.Host.GetAsync($"{prefix}/ruok")).Error);
        Assert.Equal("OK\n", (await server.Host.GetAsync("/health/live")).Text);
    }

    [Fact]
    public async Task Unknown_command_wrong_method_and_wrong_path_get_distinct_errors()
    {
        await using TestServer server = await TestServer.StartAsync(HttpProbe.Options(_directory.Path));
        HttpReply unknown = await server.Host.GetAsync("/commands/nope");
        HttpReply posted = await server.Host.PostAsync("/commands/ruok", null, []);

        Assert.Equal((HttpStatusCode.OK, "Unknown command: nope"), (unknown.Status, unknown.Error));
        Assert.Equal((HttpStatusCode.MethodNotAllowed, "GET"), (posted.Status, posted.Headers["Allow"]));
        Assert.Equal(HttpStatusCode.NotFound, (await server.Host.GetAsync("/commandsx")).Status);
    }

    [Fact]
    public async Task A_server_with_a_full_disk_passes_the_liveness_probe_but_fails_the_readiness_probe()
    {
        FailingDisk disk = new() { Available = new DiskSpace(1L << 30, 1L << 32) };
        CoordinationServerOptions options = HttpProbe.Options(_directory.Path);
        (options.DiskReserve, options.DiskReserveCheckInterval) = (16 << 20, TimeSpan.FromMilliseconds(20));
        await using TestServer server = await TestServer.StartAsync(options, disk);
        await server.Host.AwaitReplyAsync("/health/ready", HttpStatusCode.OK, "OK");

        disk.Available = new DiskSpace(1 << 20, 1L << 32);
        await server.Host.AwaitReplyAsync("/health/ready", HttpStatusCode.ServiceUnavailable, "free disk space");
        await server.Host.AwaitReplyAsync("/health/live", HttpStatusCode.OK, "OK");
    }

    [Fact]
    public async Task A_join_delay_must_be_a_number_and_does_not_hold_back_a_standalone_server()
    {
        await using TestServer server = await TestServer.StartAsync(HttpProbe.Options(_directory.Path));

        await server.Host.AwaitReplyAsync("/health/ready?joinDelaySeconds=3600", HttpStatusCode.OK, "OK");
        foreach (string value in (string[])["", "35s", "-1", "99999999999", "1&joinDelaySeconds=2"])
            await server.Host.AwaitReplyAsync($"/health/ready?joinDelaySeconds={value}", HttpStatusCode.BadRequest, "whole number");
    }

    [Theory]
    [InlineData("follower", 34_999, false)]
    [InlineData("follower", 35_000, true)]
    [InlineData("observer", 0, false)]
    [InlineData("leader", 0, true)]
    public void A_join_delay_holds_back_a_new_member_unless_it_leads(string mode, long uptime, bool isReady)
    {
        ServerStatus status = new()
        {
            Mode = mode,
            ServerId = 1,
            LastZxid = 0,
            IsServing = true,
            IsReadOnly = false,
            RefusesWrites = false,
            IsMemoryNearlyFull = false,
            NotReadyReason = null,
            Metrics = [new NumberMetric("uptime", uptime)],
        };

        Assert.Equal(isReady, new JoinDelay(35).NotReadyReason(status) is null);
        Assert.Null(new JoinDelay(0).NotReadyReason(status));
    }

    [Fact]
    public async Task No_admin_response_contains_a_configured_secret()
    {
        const string Secret = "c2VjcmV0LWNhbmFyeQ";
        string[] secrets =
        [
            .. ServerSettings.Supported.Select(static setting => setting.Key)
                .Where(static key => key.EndsWith("password", StringComparison.OrdinalIgnoreCase)).Select(static key => $"{key}={Secret}"),
            $"DigestAuthenticationProvider.superDigest=super:{Secret}", $"# old password: {Secret}", $"vendor.token={Secret}", Secret,
        ];
        await using TestServer server = await TestServer.StartAsync(Read(["admin.serverAddress=127.0.0.1", "admin.serverPort=0", .. secrets]).Options);

        foreach (AdminCommand command in AdminCommands.All)
            Assert.DoesNotContain(Secret, (await server.Host.GetAsync($"/commands/{command.Name}")).Text, StringComparison.Ordinal);
        string file = (await server.Host.GetAsync("/commands/icfg")).Json.GetProperty("initial_configuration").GetString()!;
        Assert.Contains("\nssl.keyStore.password=******\n", file, StringComparison.Ordinal);
        Assert.Contains("\nadmin.serverAddress=127.0.0.1\n", file, StringComparison.Ordinal);
        Assert.Equal("******", (await server.Host.GetAsync("/commands/sysp")).Json
            .GetProperty("zookeeper.ssl.quorum.keyStore.password").GetString());
    }

    private ServerConfiguration Read(string[] lines)
    {
        string file = Path.Combine(_directory.Path, "zoo.cfg");
        string data = Path.Combine(_directory.Path, "data").Replace('\\', '/');
        File.WriteAllLines(file, [$"dataDir={data}", "clientPort=0", "clientPortAddress=127.0.0.1", "preAllocSize=64", .. lines]);
        return ServerConfiguration.Read(file, [], new Hashtable());
    }
}
