using Coordination.Server.Tests.Runtime.Clients;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting;

public sealed class StopTimeoutTests
{
    [Fact]
    public async Task Client_that_never_consumes_its_responses_delays_server_shutdown_only_until_the_close_timeout()
    {
        using LoopDriver server = new();
        ScriptedConnection nonReader = await server.ConnectAsync();
        nonReader.Window = 0;
        nonReader.Arrive(LoopDriver.Ping());
        await server.Loop.CallAsync(static (_, _) => true);
        Assert.True(nonReader.IsSending);

        Task stop = server.Loop.StopAsync(TestContext.Current.CancellationToken);
        server.Time.Advance(server.Limits.CloseTimeout - TimeSpan.FromMilliseconds(1));
        Assert.False(nonReader.IsCut);
        server.Time.Advance(TimeSpan.FromMilliseconds(1));
        await stop.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        Assert.True(nonReader.IsCut);
    }
}
