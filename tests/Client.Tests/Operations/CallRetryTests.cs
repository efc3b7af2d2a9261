using Coordination.Protocol;
using Coordination.Testing;
using Polly;
using Polly.Retry;

namespace Coordination.Client.Tests;

/// <summary>The client decides which calls are safe to retry. The application's pipeline decides how many times.</summary>
public sealed class CallRetryTests
{
    private int _retries;

    [Fact]
    public async Task A_throttled_call_is_retried_according_to_the_resilience_pipeline()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = ClientOf(server);
        Task<ZnodeStat?> writing = client.TrySetAsync("/x", default, 3, Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Exists), ErrorCode.NoNode);

        for (int sending = 1; sending <= 3; sending++)
            await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, ErrorCode.ThrottledOp);

        Assert.Equal(ErrorCode.ThrottledOp, (await Assert.ThrowsAsync<CoordinationException>(() => writing)).Code);
        Assert.Equal(2, _retries);

        Task<Znode?> reading = client.TryGetAsync("/x", Cancellation).AsTask();
        await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, ErrorCode.ThrottledOp);
        await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, ErrorCode.NoNode);
        Assert.Null(await reading);
    }

    [Fact]
    public async Task A_write_with_an_unknown_outcome_is_never_retried_by_the_resilience_pipeline()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = ClientOf(server);
        Task<ZnodeStat> writing = client.SetAsync("/x", default, cancellationToken: Cancellation).AsTask();
        using (ScriptedServer.Peer peer = await server.AcceptSessionAsync())
            await peer.ReadRequestAsync();

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => writing);
        Assert.Equal(0, _retries);
    }

    /// <summary>Creates a client whose pipeline retries every failure twice.</summary>
    private CoordinationClient ClientOf(ScriptedServer server) => TestClient.From(
        new() { ConnectionString = server.ConnectionString },
        new()
        {
            ConfigureCallRetry = builder => builder.AddRetry(new RetryStrategyOptions
            {
                MaxRetryAttempts = 2,
                Delay = TimeSpan.Zero,
                OnRetry = _ =>
                {
                    _retries++;
                    return ValueTask.CompletedTask;
                },
            }),
        });
}
