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
    public async Task A_sent_version_checked_write_that_cannot_reconnect_has_an_unknown_outcome()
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
            await first.ReadRequestAsync();
        }

        _clock.Advance(client.OperationTimeout);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => writing.WaitAsync(Hang.Limit, Cancellation));
    }

    /// <summary>
    /// Callers retry often during an outage. Searching for each attempt's znode would flood the servers when they recover.
    /// </summary>
    [Fact]
    public async Task An_unsent_create_does_not_trigger_a_search_for_its_znode()
    {
        await using CoordinationClient client = TestClient.Create(
            "127.0.0.1:1", static o => o.OperationTimeout = TimeSpan.FromMilliseconds(200), _clock);

        Task creating = client.CreateAsync("/x", options: new() { SurviveLostReply = true }, cancellationToken: Cancellation).AsTask();
        await Assert.ThrowsAsync<ConnectionUnavailableException>(() => _clock.AdvanceUntilAsync(creating, client.OperationTimeout));

        Assert.Equal(0, client.PendingGuaranteedDeletes);
    }

    [Theory]
    [InlineData(ErrorCode.ThrottledOp)]
    [InlineData(ErrorCode.NotReadOnly)]
    public async Task A_version_checked_write_whose_retry_is_rejected_has_an_unknown_outcome(ErrorCode rejection)
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<ZnodeStat> writing = client.SetAsync("/y", default, 3, Cancellation).AsTask();

        using (ScriptedServer.Peer first = await server.AcceptSessionAsync())
            await first.ReadRequestAsync();
        using ScriptedServer.Peer second = await server.AcceptSessionAsync();
        await second.ReplyAsync((await second.ReadRequestAsync()).Header.Xid, rejection);

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => writing.WaitAsync(Hang.Limit, Cancellation));
    }

    /// <summary>The reconfiguration that is already in progress may be this call's own first attempt.</summary>
    [Fact]
    public async Task A_reconfiguration_whose_retry_finds_one_in_progress_has_an_unknown_outcome()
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
