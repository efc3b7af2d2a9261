using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>A write that may have been applied must be reported with an unknown outcome, never as rejected.</summary>
public sealed class UnknownOutcomeTests
{
    private readonly ObservedTimeProvider _clock = new();

    [Fact]
    public async Task A_write_with_a_malformed_response_has_an_unknown_outcome()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<ZnodeStat> writing = client.SetAsync("/y", default, cancellationToken: Cancellation).AsTask();

        using ScriptedServer.Peer first = await server.AcceptSessionAsync();
        (RequestHeader set, _) = await first.ReadRequestAsync();
        await first.ReplyAsync(set.Xid, ErrorCode.Ok);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => writing.WaitAsync(Hang.Limit, Cancellation));
    }

    /// <summary>
    /// The write is safe to resend, but without a connection the client cannot learn whether the first attempt was applied.
    /// </summary>
    [Fact]
    public async Task A_version_checked_write_has_an_unknown_outcome_if_the_client_cannot_reconnect_after_sending_it()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(
            server.ConnectionString, static o => o.OperationTimeout = TimeSpan.FromSeconds(2), _clock);
        Task<SessionInfo> connecting = client.ConnectAsync(Cancellation).AsTask();
        Task<ZnodeStat> writing;
        using (ScriptedServer.Peer first = await server.AcceptSessionAsync())
        {
            await connecting;
            writing = client.SetAsync("/y", default, 3, Cancellation).AsTask();
            await first.ReplyAsync(await first.ExpectAsync(OpCode.Exists), ErrorCode.NoNode);
            await first.ExpectAsync(OpCode.SetData);
        }

        _clock.Advance(client.OperationTimeout);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => writing.WaitAsync(Hang.Limit, Cancellation));
    }

    /// <summary>
    /// Callers retry often during an outage. If each failed attempt scheduled a search for a znode that it might have created, the searches
    /// would flood the servers when they recover.
    /// </summary>
    [Fact]
    public async Task A_create_with_SurviveLostReply_that_was_never_sent_schedules_no_background_cleanup_of_its_znode()
    {
        await using CoordinationClient client = TestClient.Create(
            "127.0.0.1:1", static o => o.OperationTimeout = TimeSpan.FromMilliseconds(200), _clock);

        Task creating = client.CreateAsync("/x", options: new() { SurviveLostReply = true }, cancellationToken: Cancellation).AsTask();
        await Assert.ThrowsAsync<ConnectionUnavailableException>(() => _clock.AdvanceUntilAsync(creating, client.OperationTimeout));

        Assert.Equal(0, client.PendingGuaranteedDeletes);
    }

    /// <summary>The reconfiguration that is already in progress may be this call's own first attempt.</summary>
    [Fact]
    public async Task A_reconfig_has_an_unknown_outcome_if_its_retry_is_rejected_because_a_reconfig_is_in_progress()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<QuorumConfiguration> changing = client.ReconfigureAsync(new() { Leaving = [3], ExpectedVersion = 7 }, Cancellation).AsTask();

        using (ScriptedServer.Peer first = await server.AcceptSessionAsync())
            await first.ReadRequestAsync();
        using ScriptedServer.Peer second = await server.AcceptSessionAsync();
        await second.ReplyAsync((await second.ReadRequestAsync()).Header.Xid, ErrorCode.ReconfigInProgress);

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => changing.WaitAsync(Hang.Limit, Cancellation));
    }
}
