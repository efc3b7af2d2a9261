using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Coordination.Server.Configuration;
using Coordination.Server.Hosting;
using Coordination.Server.Network;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;

namespace Coordination.Server.Tests.Hosting;

public sealed class HostedSettingsTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FakeLoggerProvider _log = new();
    private readonly HostApplicationBuilder _builder = Host.CreateEmptyApplicationBuilder(null);
    private readonly string[] _common;

    public HostedSettingsTests()
    {
        using TestAuthority authority = new();
        using X509Certificate2 certificate = authority.Issue("CN=server", use: TestAuthority.ServerUse);
        TestAuthority.WritePem(PathOf("server.pem"), certificate);
        File.WriteAllText(PathOf("ca.pem"), authority.Root.ExportCertificatePem());
        _common =
        [
            $"dataDir={PathOf("data")}", "preAllocSize=64",
            $"ssl.keyStore.location={PathOf("server.pem")}", $"ssl.trustStore.location={PathOf("ca.pem")}",
        ];
        _builder.Logging.AddProvider(_log);
    }

    public void Dispose()
    {
        _log.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData("secureClientPort=0", false)]
    [InlineData("", false)]
    [InlineData("secureClientPort=0 clientPort=0", true)]
    [InlineData("clientPort=0", true)]
    public async Task Server_with_a_TLS_port_listens_on_a_plain_port_only_if_one_is_set(string keys, bool hasPlainPort)
    {
        _builder.Services.AddCoordinationServer(Section(keys.Split(' '))).AddCoordinationServer(static options => options.Tls.Port ??= 0);
        using IHost host = _builder.Build();

        ServerHost server = await StartAsync(host);

        Assert.NotNull(server.SecureEndpoint);
        Assert.Equal(hasPlainPort, !server.Endpoint.Equals(server.SecureEndpoint));
    }

    [Fact]
    public async Task Member_that_demands_TLS_from_clients_and_has_plain_ports_for_members_does_not_start()
    {
        _builder.Services.AddCoordinationServer(Section("secureClientPort=0", "standaloneEnabled=false", "myid=1", "server:1=192.0.2.1:2888:3888"));
        using IHost host = _builder.Build();

        var error = await Assert.ThrowsAsync<ServerConfigurationException>(() => StartAsync(host));

        Assert.Contains("sslQuorum=false", error.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(PathOf("data")));
    }

    [Fact]
    public async Task Member_that_demands_TLS_from_clients_starts_if_code_turns_off_TLS_between_members()
    {
        // Listening on all interfaces makes the firewalls of other systems ask the user.
        LinuxOnly.Require();
        using ReservedPort quorum = new(), election = new();
        _builder.Services.AddCoordinationServer(Section(
            "secureClientPort=0", "standaloneEnabled=false", "quorumListenOnAllIPs=true", "myid=1", $"server:1=127.0.0.1:{quorum.Port}:{election.Port}"));
        _builder.Services.AddCoordinationServer(static options => options.QuorumTls.Enabled = false);
        using IHost host = _builder.Build();

        ServerHost server = await StartAsync(host);

        Assert.Equal(server.SecureEndpoint, server.Endpoint);
    }

    [Theory]
    [InlineData("server.1={own};{port} secureClientPort={port} standaloneEnabled=false", "the line server.1", "secureClientPort", ";;{port}")]
    [InlineData("server.1={own};{port} secureClientPort={port}", "the line server.1", "secureClientPort", ";;{port}")]
    [InlineData("server.1={own};;127.0.0.1:{port} clientPort={port}", "clientPort", "the line server.1", "remove clientPort")]
    [InlineData("clientPort={port} secureClientPort={port}", "clientPort", "secureClientPort", "remove clientPort")]
    [InlineData("clientPort={port} secureClientPort={port} client.portUnification=true", "clientPort", "secureClientPort", "remove the TLS")]
    public async Task One_port_for_plain_text_and_TLS_fails_with_both_settings(string lines, string plain, string secure, string remedy)
    {
        // Only Linux lets the server bind a reserved port.
        LinuxOnly.Require();
        using ReservedPort port = new(), quorum = new(), election = new();
        Directory.CreateDirectory(PathOf("data"));
        File.WriteAllText(PathOf("data/myid"), "1");
        _builder.Services.AddCoordinationServerFromFile(WriteFile(
            ["clientPortAddress=127.0.0.1", "secureClientPortAddress=127.0.0.1", "initLimit=5", "syncLimit=5", .. Fill(lines).Split(' ')]));
        using IHost host = _builder.Build();

        var error = await Assert.ThrowsAsync<IOException>(() => StartAsync(host));

        Assert.Contains($"{plain} sets the plain-text port to {port.Port}, and {secure} sets the TLS", error.Message, StringComparison.Ordinal);
        Assert.Contains(Fill(remedy), error.Message, StringComparison.Ordinal);

        string Fill(string text) => text
            .Replace("{port}", $"{port.Port}", StringComparison.Ordinal)
            .Replace("{own}", $"127.0.0.1:{quorum.Port}:{election.Port}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Plain_text_and_TLS_can_use_one_port_number_on_two_addresses()
    {
        // Other systems have only one loopback address.
        LinuxOnly.Require();
        using ReservedPort port = new();
        _builder.Services.AddCoordinationServer(Section(
            $"clientPort={port.Port}", "clientPortAddress=127.0.0.1", $"secureClientPort={port.Port}", "secureClientPortAddress=127.0.0.2"));
        using IHost host = _builder.Build();

        ServerHost server = await StartAsync(host);

        Assert.Equal((port.Port, port.Port), (server.Endpoint.Port, server.SecureEndpoint?.Port));
    }

    [Fact]
    public async Task TLS_port_of_another_program_is_not_blamed_on_the_plain_port()
    {
        using TcpListener neighbor = new(IPAddress.Loopback, 0);
        neighbor.Start();
        int taken = ((IPEndPoint)neighbor.LocalEndpoint).Port;
        _builder.Services.AddCoordinationServer(Section("clientPort=0", "clientPortAddress=127.0.0.1", $"secureClientPort={taken}"));
        using IHost host = _builder.Build();

        var error = await Assert.ThrowsAsync<IOException>(() => StartAsync(host));

        Assert.EndsWith($"the TLS port: {error.InnerException!.Message}", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("zoo.cfg")]
    [InlineData("")]
    public async Task File_gives_the_settings_and_warnings_of_the_server_program(string name)
    {
        string file = WriteFile("secureClientPort=0", "secureClientPortAddress=127.0.0.1", "ticktime=5");
        CoordinationServerOptions served = ServerConfiguration.Read(file, [], Environment.GetEnvironmentVariables()).Options;
        _builder.Services.AddCoordinationServerFromFile(PathOf(name));
        using IHost host = _builder.Build();

        ServerHost server = await StartAsync(host);

        Assert.Equal(server.SecureEndpoint, server.Endpoint);
        Assert.All(ServerSettings.Supported, setting => Assert.Equal(setting.Show(served), setting.Show(OptionsOf(host))));
        Assert.True(HasWarning("Did you mean 'tickTime'?"));
    }

    [Fact]
    public void Member_reads_its_id_from_the_data_directory_that_code_sets()
    {
        string file = WriteFile("initLimit=5", "syncLimit=5", "server.1=127.0.0.1:1:2", "server.2=127.0.0.1:3:4");
        File.WriteAllText(PathOf("myid"), "2");
        _builder.Services.AddCoordinationServerFromFile(file, options => options.DataDirectory = _directory.Path);
        using IHost host = _builder.Build();

        Assert.Equal(2, OptionsOf(host).Ensemble.Own!.Id);
    }

    [Theory]
    [InlineData("myid=1")]
    [InlineData("server:1=127.0.0.1:1:2")]
    public async Task Members_beside_a_file_are_refused(string key)
    {
        _builder.Services.AddCoordinationServer(Section(key)).AddCoordinationServerFromFile(WriteFile("clientPort=0", "clientPortAddress=127.0.0.1"));
        using IHost host = _builder.Build();

        var error = await Assert.ThrowsAsync<ServerConfigurationException>(() => StartAsync(host));

        Assert.Contains("also sets members or myid", error.Message, StringComparison.Ordinal);
    }

    private static CoordinationServerOptions OptionsOf(IHost host) => host.Services.GetRequiredService<IOptions<CoordinationServerOptions>>().Value;

    private static async Task<ServerHost> StartAsync(IHost host)
    {
        await host.StartAsync(TestContext.Current.CancellationToken);
        return host.Services.GetRequiredService<HostedCoordinationServer>().Server!;
    }

    private bool HasWarning(string text) =>
        _log.Collector.GetSnapshot().Any(record => record.Level == LogLevel.Warning && record.Message.Contains(text, StringComparison.Ordinal));

    private string PathOf(string name) => _directory.Combine(name).Replace('\\', '/');

    private IConfigurationRoot Section(params string[] keys) => new ConfigurationBuilder().AddCommandLine([.. _common, .. keys]).Build();

    private string WriteFile(params string[] lines)
    {
        File.WriteAllLines(PathOf("zoo.cfg"), [.. _common, .. lines]);
        return PathOf("zoo.cfg");
    }
}
