namespace Coordination.Platform.Tests;

public sealed class ConnectionTests(Launcher launcher)
{
    [Theory]
    [InlineData(Target.Portable)]
    [InlineData(Target.Wine)]
    public async Task The_client_skips_dead_servers_without_waiting_for_a_timeout(Target target) =>
        Assert.Equal("connected", await launcher.RunAsync(target, 0, "dead-servers"));

    [Fact]
    public async Task An_EmbeddedLink_that_refuses_connections_frees_its_port_and_can_be_restored() =>
        Assert.Equal("znodes 2\ndirectory exists: False", await launcher.RunAsync(Target.Wine, 0, "link"));
}
