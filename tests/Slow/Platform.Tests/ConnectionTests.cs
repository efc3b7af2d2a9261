namespace Coordination.Platform.Tests;

public sealed class ConnectionTests(Launcher launcher)
{
    [Theory]
    [InlineData(Target.Portable)]
    [InlineData(Target.Wine)]
    public async Task The_client_skips_dead_servers_without_waiting_for_a_timeout(Target target) =>
        Assert.Equal("connected", await launcher.RunAsync(target, 0, "dead-servers"));

    [Fact]
    public async Task An_EmbeddedLink_releases_its_port_while_refusing_connections_and_can_accept_them_again() =>
        Assert.Equal("znodes 2\ndirectory exists: False", await launcher.RunAsync(Target.Wine, 0, "link"));
}
