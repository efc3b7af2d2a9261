using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>The client resends a write only after a quorum and the znode's stat have shown that the first attempt was not applied.</summary>
public sealed class ResentWriteTests : IAsyncLifetime
{
    private static readonly ExistsResponse Unchanged = new(new ZnodeStat { Czxid = 1, Version = 3 });

    private readonly ScriptedServer _server = new();
    private CoordinationClient _client = null!;
    private Task<ZnodeStat> _writing = null!;

    public async ValueTask InitializeAsync()
    {
        _client = TestClient.Create(_server.ConnectionString);
        Task reading = _client.ExistsAsync("/y", Cancellation).AsTask();
        using ScriptedServer.Peer first = await _server.AcceptSessionAsync();
        await first.ReplyAsync(await first.ExpectAsync(OpCode.Exists), Unchanged);
        await reading;
        _writing = _client.SetAsync("/y", default, 3, Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);
        await first.ExpectAsync(OpCode.SetData);
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Theory]
    [InlineData(ErrorCode.ThrottledOp)]
    [InlineData(ErrorCode.NotReadOnly)]
    public async Task A_version_checked_write_whose_retry_is_rejected_has_an_unknown_outcome(ErrorCode rejection)
    {
        using ScriptedServer.Peer peer = await AnswerCheckAsync();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.SetData), rejection);

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => _writing);
    }

    [Fact]
    public async Task A_stat_that_no_quorum_has_confirmed_proves_nothing()
    {
        using ScriptedServer.Peer peer = await AnswerCheckAsync(ErrorCode.ThrottledOp);

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => _writing);
    }

    [Fact]
    public async Task A_write_is_not_resent_in_another_session()
    {
        using ScriptedServer.Peer expired = await _server.AcceptSessionAsync(id: 0, timeout: 0);
        using ScriptedServer.Peer peer = await _server.AcceptSessionAsync(id: 78);
        Task reading = _client.TryGetAsync("/y", Cancellation).AsTask();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.GetData), ErrorCode.NoNode);

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => _writing);
        await reading;
    }

    [Fact]
    public async Task The_check_is_repeated_if_it_is_interrupted_and_before_each_resend()
    {
        using (ScriptedServer.Peer interrupted = await _server.AcceptSessionAsync())
            await interrupted.ExpectAsync(OpCode.Multi);
        using (ScriptedServer.Peer lostAgain = await AnswerCheckAsync())
            await lostAgain.ExpectAsync(OpCode.SetData);
        using ScriptedServer.Peer peer = await AnswerCheckAsync();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.SetData), new SetDataResponse(Unchanged.Stat with { Version = 4 }));

        Assert.Equal(4, (await _writing).Version);
    }

    private async Task<ScriptedServer.Peer> AnswerCheckAsync(ErrorCode barrier = ErrorCode.Ok)
    {
        ScriptedServer.Peer peer = await _server.AcceptSessionAsync();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Multi), barrier);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Exists), Unchanged);
        return peer;
    }
}
