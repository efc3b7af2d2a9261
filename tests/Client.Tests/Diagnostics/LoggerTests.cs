using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Client.Tests;

public sealed class LoggerTests
{
    [Fact]
    public async Task A_logger_that_blocks_does_not_delay_the_loss_of_the_session()
    {
        var clock = new ObservedTimeProvider();
        using var unblock = new ManualResetEventSlim();
        await using var server = new ScriptedServer();
        await using CoordinationClient client = New(server, new FakeLogger(_ => unblock.Wait(Cancellation)), clock);
        try
        {
            using IDisposable hold = client.HoldSession();
            Task<SessionInfo> connecting = client.ConnectAsync(Cancellation).AsTask();
            using ScriptedServer.Peer peer = await server.AcceptSessionAsync(timeout: 2_000);
            SessionInfo session = await connecting.WaitAsync(Hang.Limit, Cancellation);

            var lost = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using CancellationTokenRegistration received = session.Lost.Register(lost.SetResult);
            clock.Advance(session.Timeout);
            await lost.Task.WaitAsync(Hang.Limit, Cancellation);
        }
        finally
        {
            unblock.Set();
        }
    }

    [Fact]
    public async Task A_logger_that_throws_ends_neither_the_session_nor_the_process()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = New(server, new FakeLogger(static _ => throw new InvalidOperationException("This logger is broken.")));
        Task<SessionInfo> connecting = client.ConnectAsync(Cancellation).AsTask();
        ScriptedServer.Peer first = await server.AcceptSessionAsync();
        SessionInfo session = await connecting;

        first.Dispose();
        using ScriptedServer.Peer second = await server.AcceptSessionAsync();

        Assert.Equal(session.Id, second.Handshake.SessionId);
    }

    [Fact]
    public async Task Log_entries_keep_their_order_and_are_flushed_on_disposal()
    {
        var logger = new FakeLogger();
        await using var server = new ScriptedServer();
        await using (CoordinationClient client = New(server, logger))
        {
            Task reading = client.ExistsAsync("/x", Cancellation).AsTask();
            (await server.AcceptSessionAsync()).Dispose();
            using ScriptedServer.Peer second = await server.AcceptSessionAsync();
            RequestHeader header = (await second.ReadRequestAsync()).Header;
            await second.ReplyAsync(header.Xid, ErrorCode.NoNode);
            await reading;
        }

        Assert.Collection(
            logger.Collector.GetSnapshot().Select(static record => record.Message).Take(3),
            static line => Assert.Contains("new session", line, StringComparison.Ordinal),
            static line => Assert.Contains("Lost the connection", line, StringComparison.Ordinal),
            static line => Assert.Contains("resumed session", line, StringComparison.Ordinal));
    }

    private static CoordinationClient New(ScriptedServer server, ILogger logger, ObservedTimeProvider? clock = null) =>
        TestClient.From(new() { ConnectionString = server.ConnectionString }, new() { Logger = logger }, clock);
}
