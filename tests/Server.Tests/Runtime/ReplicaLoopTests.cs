using Coordination.Server.Tests.Runtime.Clients;
using Coordination.Server.Threading;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime;

public sealed class ReplicaLoopTests
{
    [Fact]
    public async Task Ping_that_arrives_while_an_idle_server_is_paused_keeps_its_session_alive()
    {
        using LoopDriver server = new();
        ScriptedConnection client = await server.ConnectAsync();
        long deadline = await server.Loop.CallAsync(static (replica, _) => replica.Links.Single().Session!.Bucket!.Deadline);

        // The pause ends just after the session deadline, so the expiry timer is not late enough for the server to detect a pause.
        server.Time.Advance(TimeSpan.FromMilliseconds(deadline + 100 - new MonotonicClock(server.Time).Milliseconds));
        client.Arrive(LoopDriver.Ping());
        server.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(0, await server.Loop.CallAsync(static (replica, _) => replica.Statistics.SessionsExpired));
    }

    [Fact]
    public async Task Connection_accepted_in_the_iteration_in_which_the_replica_fails_is_closed()
    {
        using LoopDriver server = new();
        ScriptedConnection late = server.Dial();
        await server.Loop.CallAsync((_, _) =>
        {
            // Both inputs are handled in the next iteration.
            server.Loop.Failed(new IOException("broken"));
            server.Loop.Accepted(late);
            return true;
        });
        await server.Loop.Faulted.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        Assert.True(late.IsCut);
    }
}
