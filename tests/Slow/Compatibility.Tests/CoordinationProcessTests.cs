using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>Tests the fixture that runs the Coordination server as a process.</summary>
public sealed class CoordinationProcessTests
{
    [Fact]
    public async Task The_server_responds_on_the_same_port_after_a_kill_and_restart()
    {
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        await using CoordinationProcess server = await CoordinationProcess.StartAsync(cancellationToken: cancellationToken);
        Assert.Equal("imok", await server.SendCommandAsync("ruok", cancellationToken));

        await server.KillAsync();
        await server.RestartAsync(cancellationToken);
        Assert.Contains("Mode: standalone", await server.SendCommandAsync("srvr", cancellationToken), StringComparison.Ordinal);
        Assert.True(await server.StopAsync());
    }
}
