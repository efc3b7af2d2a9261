using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Coordination.Client.Tests;

/// <summary>
/// The health check detects a server that has lost its quorum: the connection stays open, but transactions get no response.
/// </summary>
public sealed class HealthCheckTests
{
    [Fact]
    public async Task A_connection_to_a_server_without_a_quorum_is_degraded()
    {
        var clock = new ObservedTimeProvider();
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString, static o => o.QuorumConfirmationAge = TimeSpan.Zero, clock);
        Task<SessionInfo> connecting = client.ConnectAsync().AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync(timeout: 60_000);
        await connecting;
        var check = new CoordinationHealthCheck(client);
        HealthCheckContext context = ContextOf(check);

        Task<HealthCheckResult> checking = check.CheckHealthAsync(context, TestContext.Current.CancellationToken);
        await clock.AdvanceToTimerAsync(TimeSpan.FromSeconds(2));
        HealthCheckResult health = await checking;

        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Contains("no quorum", health.Description, StringComparison.Ordinal);
        Assert.IsType<TimeSpan>(health.Data["sessionAge"]);
        Assert.Equal(OpCode.Multi, (await peer.ReadRequestAsync()).Header.Type);
    }

    /// <summary>
    /// The connected server returns these errors without contacting the leader, so they do not prove that it has a quorum.
    /// </summary>
    [Theory]
    [InlineData(ErrorCode.ThrottledOp)]
    [InlineData(ErrorCode.NotReadOnly)]
    public async Task A_rejected_quorum_check_is_reported_as_degraded(ErrorCode rejection)
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(
            server.ConnectionString, static o => o.QuorumConfirmationAge = TimeSpan.Zero);
        Task<SessionInfo> connecting = client.ConnectAsync().AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync(timeout: 60_000);
        await connecting;
        var check = new CoordinationHealthCheck(client);

        Task<HealthCheckResult> checking = check.CheckHealthAsync(ContextOf(check), TestContext.Current.CancellationToken);
        await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, rejection);
        HealthCheckResult health = await checking;

        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Contains("rejected the quorum check", health.Description, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_first_check_waits_for_a_slow_connection()
    {
        var clock = new ObservedTimeProvider();
        await using var server = new ScriptedServer();
        await using var client = TestClient.From(new() { ConnectionString = server.ConnectionString }, clock: clock);
        Task<HealthStatus[]> checking = CheckAsync(client, times: 2);

        await clock.WaitForTimerAsync(new CoordinationOptions().ConnectTimeout, timers: 2);
        clock.Advance(TimeSpan.FromMilliseconds(500));
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync(timeout: 60_000);

        Assert.Equal([HealthStatus.Healthy, HealthStatus.Healthy], await checking);
    }

    [Fact]
    public async Task A_brief_reconnect_during_a_check_still_reports_healthy()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString, static o => o.QuorumConfirmationAge = TimeSpan.Zero);
        Task<SessionInfo> connecting = client.ConnectAsync().AsTask();
        ScriptedServer.Peer first = await server.AcceptSessionAsync(timeout: 60_000);
        await connecting;
        var check = new CoordinationHealthCheck(client);
        HealthCheckContext context = ContextOf(check);

        Task<HealthCheckResult> checking = check.CheckHealthAsync(context, TestContext.Current.CancellationToken);
        await first.ReadRequestAsync();
        first.Dispose();
        using ScriptedServer.Peer second = await server.AcceptSessionAsync(timeout: 60_000);
        Task answered = RespondAsync(second);

        Assert.Equal(HealthStatus.Healthy, (await checking).Status);
        await answered;
    }

    [Fact]
    public async Task Concurrent_health_checks_share_one_request_and_send_none_if_the_server_recently_proved_it_has_a_quorum()
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        var clock = new ObservedTimeProvider();
        await using var server = new ScriptedServer();
        await using var client = TestClient.From(new() { ConnectionString = server.ConnectionString }, clock: clock);
        Task<SessionInfo> connecting = client.ConnectAsync(stop).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync(timeout: 60_000);
        await connecting;

        // This check needs no request, because creating the session has just proved that the server has a quorum.
        Assert.Equal([HealthStatus.Healthy], await CheckAsync(client, times: 1));
        await NothingWasAskedAsync(peer, client);

        clock.Advance(TimeSpan.FromSeconds(21));
        Task<HealthStatus[]> checking = CheckAsync(client, times: 5);
        await RespondAsync(peer);
        Assert.All(await checking, static status => Assert.Equal(HealthStatus.Healthy, status));
        Assert.Equal([HealthStatus.Healthy], await CheckAsync(client, times: 1));
        await NothingWasAskedAsync(peer, client);
    }

    private static HealthCheckContext ContextOf(CoordinationHealthCheck check) =>
        new() { Registration = new("coordination", check, HealthStatus.Unhealthy, tags: null) };

    private static Task<HealthStatus[]> CheckAsync(CoordinationClient client, int times) =>
        Task.WhenAll(Enumerable.Range(0, times).Select(async _ =>
        {
            var check = new CoordinationHealthCheck(client);
            return (await check.CheckHealthAsync(ContextOf(check), TestContext.Current.CancellationToken)).Status;
        }));

    private static async Task NothingWasAskedAsync(ScriptedServer.Peer peer, CoordinationClient client)
    {
        Task reading = client.ExistsAsync("/x", TestContext.Current.CancellationToken).AsTask();
        (RequestHeader asked, _) = await peer.ReadRequestAsync();
        Assert.Equal(OpCode.Exists, asked.Type);
        await peer.ReplyAsync(asked.Xid, ErrorCode.NoNode);
        await reading;
    }

    private static async Task RespondAsync(ScriptedServer.Peer peer)
    {
        (RequestHeader asked, _) = await peer.ReadRequestAsync();
        await peer.ReplyAsync(asked.Xid, new MultiResponse([new MultiResult(OpCode.Error, Error: ErrorCode.BadVersion)]));
    }
}
