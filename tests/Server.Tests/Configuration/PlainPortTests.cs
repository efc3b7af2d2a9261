using System.Net;
using Coordination.Server.Configuration;
using Coordination.Server.Storage;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;

namespace Coordination.Server.Tests.Configuration;

/// <summary>Each case applies its steps in order: <c>bind</c> is options binding, <c>section</c> has <c>zoo.cfg</c> keys, and the rest is code.</summary>
public sealed class PlainPortTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("tls")]
    [InlineData("tls", "address 0.0.0.0")]
    [InlineData("tls relative")]
    [InlineData("tls", "section clientPortAddress=192.0.2.1")]
    [InlineData("bind Tls:Port=2281")]
    [InlineData("address 0.0.0.0", "bind Tls:Port=2281")]
    [InlineData("bind Tls:Port=2281", "bind MaxConnections=5")]
    [InlineData("bind MaxConnections=5", "tls")]
    [InlineData("bind Tls:Port=2281 PlainPort=false")]
    [InlineData("bind Tls:Port=2281 PlainPort=false Port=2181")]
    [InlineData("tls", "close", "port")]
    [InlineData("tls", "bind MaxConnections=5", "close", "port")]
    [InlineData("bind Ensemble:Servers:1:Host=127.0.0.1 Ensemble:Servers:1:SecureClientAddress=2281")]
    [InlineData("section secureClientPort=2281")]
    [InlineData("section zookeeper:SECURECLIENTPORT=2281", "bind MaxConnections=5")]
    [InlineData("section server:1=127.0.0.1:1:2;;2281")]
    public void TLS_port_is_the_only_client_port_by_default(params string[] steps)
    {
        CoordinationServerOptions options = Apply(steps);

        Assert.False(options.ListensOnClientPort);
        Assert.Empty(IsolationWarnings.For(options));
    }

    [Theory]
    [InlineData("address 0.0.0.0")]
    [InlineData("bind MaxConnections=5")]
    [InlineData("section secureClientPort=-1")]
    [InlineData("close")]
    [InlineData("tls", "open")]
    [InlineData("tls", "port")]
    [InlineData("port", "tls")]
    [InlineData("tls relative", "open")]
    [InlineData("open", "bind Tls:Port=2281")]
    [InlineData("bind Tls:Port=2281", "open")]
    [InlineData("bind Tls:Port=2281", "port")]
    [InlineData("bind Tls:Port=2281 PlainPort=true")]
    [InlineData("bind Tls:Port=2281 Port=2181")]
    [InlineData("bind Tls:Port=2281 Tls:OnClientPort=true")]
    [InlineData("tls relative", "section clientPort=2181", "bind MaxConnections=5")]
    [InlineData("tls", "section server:1=127.0.0.1:1:2;2181")]
    [InlineData("section server:1=127.0.0.1:1:2;2181;2281")]
    [InlineData("section secureClientPort=2281", "open")]
    public void Plain_port_opens_if_it_is_set_or_needed(params string[] steps)
    {
        CoordinationServerOptions options = Apply(steps);

        Assert.Equal((true, 2181), (options.ListensOnClientPort, options.Port));
        Assert.Empty(IsolationWarnings.For(options));
    }

    [Theory]
    [InlineData(false, "ZOOKEEPER_SECURECLIENTPORT=2281")]
    [InlineData(false, "ZOO_CFG_EXTRA=secureClientPort=2281")]
    [InlineData(false, "ZOO_CFG_EXTRA=secureClientPort=2281", "ZOO_STANDALONE_ENABLED=false")]
    [InlineData(true, "ZOOKEEPER_SECURECLIENTPORT=2281", "ZOOKEEPER_CLIENTPORT=2181")]
    [InlineData(true, "ZOO_CFG_EXTRA=secureClientPort=2281 clientPort=2181")]
    [InlineData(true, "ZOO_CFG_EXTRA=secureClientPort=2281 clientPort=2181", "ZOO_STANDALONE_ENABLED=false")]
    [InlineData(true, "ZOO_CFG_EXTRA=secureClientPort=2281", "ZOO_SERVERS=server.1=localhost:2888:3888;2181")]
    [InlineData(true, "ZOO_TICK_TIME=2000")]
    [InlineData(true, "ZOO_STANDALONE_ENABLED=false")]
    public void Environment_opens_a_plain_port_beside_a_TLS_port_only_if_it_sets_one(bool isOpen, params string[] variables)
    {
        using ConfigurationFixture files = new();
        string[] common = ["ZOOKEEPER_DATADIR={home}", "JVMFLAGS=-Dssl.keyStore.location={home}/server.pem -Dssl.clientAuth=none"];

        CoordinationServerOptions options = files.Read(null, [.. common, .. variables]).Options;
        EnsembleResolver.Apply(options, PhysicalDisk.Instance, static _ => { });

        Assert.Equal(isOpen, options.ListensOnClientPort);
    }

    private static IConfigurationRoot Keys(string[] keys) => new ConfigurationBuilder().AddCommandLine(keys).Build();

    private static void Apply(string[] step, CoordinationServerOptions options)
    {
        switch (step)
        {
            case ["bind", .. var keys]:
                Keys(keys).Bind(options);
                break;
            case ["section", .. var keys]:
                SectionReader.Read(Keys(keys), options);
                break;
            case ["address", var address]:
                options.ListenAddress = IPAddress.Parse(address);
                break;
            case ["tls"]:
                options.Tls.Port = 2281;
                break;
            case ["tls", "relative"]:
                options.Tls.Port = options.Port + 100;
                break;
            case ["open"]:
                options.PlainPort = true;
                break;
            case ["close"]:
                options.PlainPort = false;
                break;
            case ["port"]:
                options.Port = 2181;
                break;
            default:
                throw new ArgumentException($"Unknown step: {step[0]}", nameof(step));
        }
    }

    private CoordinationServerOptions Apply(string[] steps)
    {
        CoordinationServerOptions options = new() { DataDirectory = _directory.Path };
        options.Tls.KeyStore.Location = _directory.Combine("server.pem");
        options.Tls.TrustStore.Location = _directory.Combine("ca.pem");
        foreach (string step in steps)
            Apply(step.Split(' '), options);
        options.Validate();
        EnsembleResolver.Apply(options, PhysicalDisk.Instance, static _ => { });
        return options;
    }
}
