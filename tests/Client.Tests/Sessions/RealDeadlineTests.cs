using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>Checks with the real clock that the I/O thread wakes up at the session deadline.</summary>
[Collection(nameof(NonParallel))]
public sealed class RealDeadlineTests
{
    [Fact]
    public async Task Session_with_an_unresponsive_server_is_declared_lost_using_the_real_clock()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = CoordinationClient.Create(server.ConnectionString, static o => o.ConnectTimeout = Hang.Limit);
        using var states = new Recorder<SessionChange>(client.SessionChanges);
        await client.OperationsAsync(TestContext.Current.CancellationToken);

        using ScriptedServer.Peer peer = await server.AcceptSessionAsync(timeout: 400);

        await states.UntilAsync(static change => change.State == SessionState.Lost);
    }

    [Fact]
    public async Task With_HoldSession_the_session_is_declared_lost_after_system_sleep_without_waiting_for_the_next_heartbeat()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        var clock = new ObservedTimeProvider();
        await using var server = new ScriptedServer();
        await using var client = TestClient.From(
            new() { ConnectionString = server.ConnectionString, SessionTimeout = TimeSpan.FromSeconds(200) }, clock: clock);
        using IDisposable hold = client.HoldSession();
        Task<SessionInfo> connecting = client.ConnectAsync(cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync(timeout: 200_000);
        SessionInfo session = await connecting;
        Task reading = client.ExistsAsync("/x", cancellation).AsTask();
        await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, ErrorCode.NoNode);
        await reading;

        // The continuation may be running on the I/O thread. Yield, so that the I/O thread can sleep.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var lost = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration received = session.Lost.Register(lost.SetResult);
        // Simulates system sleep: the clock jumps, but no timer fires.
        clock.AdjustTime(clock.GetUtcNow().AddSeconds(300));

        // The loss must be detected before the next heartbeat, which is due after 40 s.
        await lost.Task.WaitAsync(TimeSpan.FromSeconds(20), cancellation);
    }
}
