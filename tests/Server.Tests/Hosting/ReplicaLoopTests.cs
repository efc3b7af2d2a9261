using Coordination.Server.Tests.Hosting.Traffic;
using Coordination.Server.Threading;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting;

/// <summary>What becomes of clients when the machine stands still, and when the replica fails.</summary>
public sealed class ReplicaLoopTests
{
    [Fact]
    public async Task Whoever_spoke_while_an_idle_server_stood_still_is_heard_before_his_session_could_end()
    {
        using LoopDriver server = new();
        ScriptedConnection client = await server.ConnectAsync();
        long deadline = await server.Loop.CallAsync(static (replica, _) => replica.Links.Single().Session!.Bucket!.Deadline);

        // So shortly behind the next thing that there was to do that it does not look late.
        server.Time.Advance(TimeSpan.FromMilliseconds(deadline + 100 - new MonotonicClock(server.Time).Milliseconds));
        client.Arrive(LoopDriver.Ping());
        server.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(0, await server.Loop.CallAsync(static (replica, _) => replica.Statistics.SessionsExpired));
    }

    [Fact]
    public async Task A_connection_that_comes_in_the_turn_of_a_failure_is_ended_too()
    {
        using LoopDriver server = new();
        ScriptedConnection late = server.Dial();
        await server.Loop.CallAsync((_, _) =>
        {
            // Both are for the next turn.
            server.Loop.Failed(new IOException("broken"));
            server.Loop.Accepted(late);
            return true;
        });
        await server.Loop.Faulted.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        Assert.True(late.IsCut);
    }
}
