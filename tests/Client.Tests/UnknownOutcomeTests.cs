using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>A write of which nobody can say whether it has taken effect is told as such, never as a refusal.</summary>
public sealed class UnknownOutcomeTests
{
    private readonly ObservedTimeProvider _clock = new();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_write_whose_answer_is_garbage_has_an_unknown_outcome()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<ZnodeStat> writing = client.SetAsync("/y", default, cancellationToken: Cancellation).AsTask();

        using ScriptedServer.Peer first = await server.AcceptSessionAsync();
        (RequestHeader set, _) = await first.ReadRequestAsync();
        await first.ReplyAsync(set.Xid, ErrorCode.Ok);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => writing.WaitAsync(Hang.Limit, Cancellation));
    }

    /// <summary>It may be sent again, and is; but if that is not to be, its first sending may still have happened.</summary>
    [Fact]
    public async Task A_version_checked_write_that_was_sent_and_finds_no_second_connection_has_an_unknown_outcome()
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

    /// <summary>Whoever waits through an outage tries again and again, and every search would meet the servers when they are back.</summary>
    [Fact]
    public async Task A_create_that_was_never_sent_is_not_searched_for()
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
    public async Task A_version_checked_write_whose_second_sending_is_refused_has_an_unknown_outcome(ErrorCode refusal)
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<ZnodeStat> writing = client.SetAsync("/y", default, 3, Cancellation).AsTask();

        using (ScriptedServer.Peer first = await server.AcceptSessionAsync())
            await first.ReadRequestAsync();
        using ScriptedServer.Peer second = await server.AcceptSessionAsync();
        await second.ReplyAsync((await second.ReadRequestAsync()).Header.Xid, refusal);

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => writing.WaitAsync(Hang.Limit, Cancellation));
    }

    /// <summary>What is under way may be the change that was sent first.</summary>
    [Fact]
    public async Task A_change_of_members_whose_second_sending_finds_one_under_way_has_an_unknown_outcome()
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
