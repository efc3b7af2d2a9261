using System.Net.Sockets;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>Tests the fixtures that start Apache's server and proxy it.</summary>
public sealed class ApacheServerTests
{
    [Fact]
    public async Task The_Apache_server_responds_on_the_same_port_after_a_kill_and_restart()
    {
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        await using ApacheServer server = await ApacheServer.StartAsync(cancellationToken: cancellationToken);
        Assert.Equal("imok", await server.SendCommandAsync("ruok", cancellationToken));
        Assert.Contains("3.8.0", await server.SendCommandAsync("srvr", cancellationToken), StringComparison.Ordinal);

        await server.KillAsync();
        await server.RestartAsync(cancellationToken);
        Assert.Equal("imok", await server.SendCommandAsync("ruok", cancellationToken));
    }

    [Fact]
    public async Task The_fault_proxy_forwards_four_letter_commands_and_can_refuse_connections()
    {
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        await using ApacheServer server = await ApacheServer.StartAsync(cancellationToken: cancellationToken);
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        Assert.Equal("imok", await FourLetterWord.SendCommandAsync(proxy.Port, "ruok", cancellationToken));

        proxy.RefusesConnections = true;
        Exception? rejection = await Record.ExceptionAsync(() => FourLetterWord.SendCommandAsync(proxy.Port, "ruok", cancellationToken));
        Assert.True(rejection is IOException or SocketException, $"{rejection}");
    }
}
