using System.Net;
using Coordination.Server.Configuration;
using Coordination.Server.Storage;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;

namespace Coordination.Server.Tests.Configuration;

/// <summary>Each case applies its steps in order: <c>bind</c> is options binding, <c>section</c> has <c>zoo.cfg</c> keys, and the rest is code.</summary>
public sealed class PlainPortWarningTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("bind Tls:Port=2281", "address 0.0.0.0")]
    [InlineData("address 0.0.0.0", "bind Tls:Port=2281")]
    [InlineData("bind Tls:Port=2281", "address ::")]
    [InlineData("bind Tls:Port=2281", "address 192.0.2.1")]
    [InlineData("bind Tls:Port=2281", "bind MaxConnections=5", "address 0.0.0.0")]
    [InlineData("bind Tls:Port=2281", "section clientPortAddress=0.0.0.0")]
    [InlineData("tls", "address 0.0.0.0")]
    [InlineData("tls", "section clientPortAddress=192.0.2.1")]
    [InlineData("bind Ensemble:Servers:1:Host=127.0.0.1 Ensemble:Servers:1:SecureClientAddress=2281", "address 0.0.0.0")]
    [InlineData("section secureClientPort=2281", "bind MaxConnections=5", "address 0.0.0.0")]
    public void Default_plain_port_beside_a_TLS_port_stays_open_with_a_warning(params string[] steps)
    {
        CoordinationServerOptions options = Apply(steps);

        string warning = Assert.Single(IsolationWarnings.For(options));
        Assert.Contains("port 2181", warning, StringComparison.Ordinal);
        Assert.Contains("set PlainPort to true", warning, StringComparison.Ordinal);
        Assert.True(options.ListensOnClientPort);
        Assert.False(options.HasUnrequestedPlainPort);
    }

    [Theory]
    [InlineData("bind Tls:Port=2281", "address 0.0.0.0", "open")]
    [InlineData("open", "bind Tls:Port=2281", "address 0.0.0.0")]
    [InlineData("bind Tls:Port=2281 PlainPort=true", "address 0.0.0.0")]
    [InlineData("bind Tls:Port=2281 Port=2181", "address 0.0.0.0")]
    [InlineData("bind Tls:Port=2281 PlainPort=false", "address 0.0.0.0")]
    [InlineData("bind Tls:Port=2281 Tls:OnClientPort=true", "address 0.0.0.0")]
    [InlineData("bind Tls:Port=2281")]
    [InlineData("bind MaxConnections=5", "address 0.0.0.0")]
    [InlineData("tls", "address ::1")]
    [InlineData("tls", "address 0.0.0.0", "open")]
    [InlineData("tls relative", "address 0.0.0.0", "open")]
    [InlineData("tls", "address 0.0.0.0", "port")]
    [InlineData("tls", "section clientPort=2181 clientPortAddress=0.0.0.0", "bind MaxConnections=5")]
    [InlineData("tls", "section server:1=127.0.0.1:1:2;2181")]
    [InlineData("section secureClientPort=2281 clientPortAddress=0.0.0.0", "open")]
    public void Plain_port_that_is_requested_closed_or_local_causes_no_warning(params string[] steps) =>
        Assert.Empty(IsolationWarnings.For(Apply(steps)));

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
