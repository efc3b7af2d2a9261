using System.Collections;
using System.Net;
using Coordination.Server.Configuration;
using Coordination.Server.Network;
using Coordination.Server.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Configuration;

/// <summary>A <c>zoo.cfg</c> with only one server line starts a standalone server, which uses that line's client address.</summary>
public sealed class SingleServerLineTests : IDisposable
{
    private const string Line = "server.1=localhost:2888:3888";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData($"{Line};127.0.0.1:15730", "127.0.0.1")]
    [InlineData($"{Line}:participant;[::1]:15730", "::1")]
    [InlineData($"{Line};127.0.0.1:15730\nclientPort=15730", "127.0.0.1")]
    [InlineData($"{Line};15730\nclientPortAddress=127.0.0.2", "127.0.0.2")]
    [InlineData($"{Line};15730", null)]
    public void Server_line_supplies_the_client_address_if_zoo_cfg_has_no_client_port(string lines, string? address)
    {
        ServerConfiguration configuration = Read(lines);

        Assert.Null(configuration.Options.Ensemble.Members);
        Assert.Equal(new IPEndPoint(address is null ? WildcardAddress.Address : IPAddress.Parse(address), 15730), EndpointOf(configuration));
        Assert.Contains("only one voter", Assert.Single(configuration.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void Standalone_server_reads_its_only_server_line_from_the_dynamic_configuration_file()
    {
        File.WriteAllText(_directory.Combine("members"), $"{Line};127.0.0.1:15730");

        ServerConfiguration configuration = Read($"dynamicConfigFile={_directory.Combine("members").Replace('\\', '/')}");

        Assert.Equal(IPEndPoint.Parse("127.0.0.1:15730"), EndpointOf(configuration));
    }

    [Theory]
    [InlineData("clientPort=2000\nclientPortAddress=127.0.0.1", "127.0.0.1:2000", "clientPort is 2000")]
    [InlineData("clientPortAddress=127.0.0.2", "127.0.0.2:2181", "clientPortAddress is 127.0.0.2")]
    public void Standalone_server_warns_about_and_ignores_a_server_line_address_that_contradicts_zoo_cfg(
        string settings, string endpoint, string warning)
    {
        ServerConfiguration configuration = Read($"{Line};127.0.0.1:15730\n{settings}");

        Assert.Equal(IPEndPoint.Parse(endpoint), EndpointOf(configuration));
        Assert.Contains(configuration.Warnings, text => text.Contains(warning, StringComparison.Ordinal));
    }

    [Fact]
    public void Standalone_server_configured_in_code_listens_on_the_client_address_of_its_only_server_entry()
    {
        CoordinationServerOptions options = new() { DataDirectory = _directory.Path };
        options.Ensemble.Servers[1] = new() { Host = "localhost", ClientAddress = "127.0.0.2:15730" };

        new EnsembleResolver(options, PhysicalDisk.Instance).Resolve();

        Assert.Null(options.Ensemble.Members);
        Assert.Equal((IPAddress.Parse("127.0.0.2"), 15730), (options.ListenAddress, options.Port));
    }

    private static IPEndPoint EndpointOf(ServerConfiguration configuration) =>
        new(configuration.Options.ListenAddress, configuration.Options.Port);

    private ServerConfiguration Read(string lines)
    {
        string file = _directory.Combine("zoo.cfg");
        File.WriteAllText(file, $"dataDir={_directory.Path.Replace('\\', '/')}\n{lines}\n");
        return ServerConfiguration.Read(file, [], new Hashtable());
    }
}
