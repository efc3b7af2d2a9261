using System.Security.Cryptography;
using System.Text;
using Coordination.Protocol;
using Coordination.Testing;
using Polly;

namespace Coordination.Client.Tests;

public sealed class SaslExchangeTests : IAsyncDisposable
{
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(60);

    private readonly ScriptedServer _server = new();
    private readonly ObservedTimeProvider _clock = new();
    private readonly CoordinationClient _client;

    public SaslExchangeTests() => _client = TestClient.From(
        new()
        {
            ConnectionString = _server.ConnectionString,
            Sasl = { Mechanism = SaslMechanism.DigestMd5, UserName = "ann", Password = "secret" },
            SessionTimeout = SessionTimeout,
            OperationTimeout = TimeSpan.FromHours(1),
        },
        new()
        {
            // Retries have no delay, so any wait before a reconnect comes from the behavior under test.
            ConfigureRetry = static builder => builder.AddRetry(new() { MaxRetryAttempts = int.MaxValue, Delay = TimeSpan.Zero }),
        },
        _clock);

    [Theory]
    [InlineData("other")]
    [InlineData(null)]
    public async Task Server_that_cannot_prove_it_knows_the_password_receives_no_request(string? password)
    {
        Task call = _client.ExistsAsync("/x", Cancellation).AsTask();
        ScriptedServer.Peer peer = await _server.AcceptSessionAsync();

        await AuthenticateAsync(peer, password);

        var error = await Assert.ThrowsAsync<AuthenticationFailedException>(() => call);
        Assert.Contains("did not prove", error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<EndOfStreamException>(peer.ReadFrameAsync);
    }

    [Fact]
    public async Task Interrupted_SASL_exchange_is_retried_and_its_session_is_never_exposed_to_the_caller()
    {
        Task<SessionInfo> connecting = _client.ConnectAsync(Cancellation).AsTask();
        using (ScriptedServer.Peer broken = await _server.AcceptSessionAsync(id: 1))
            await ReadTokenAsync(broken);

        ScriptedServer.Peer peer = await _server.AcceptSessionAsync(id: 2);
        Assert.Equal((0, SessionState.Connecting), (peer.Handshake.SessionId, _client.State));
        await AuthenticateAsync(peer);

        Assert.Equal(2, (await connecting).Id);
    }

    [Fact]
    public async Task Interrupted_SASL_exchange_does_not_end_an_established_session()
    {
        (await ConnectAsync()).Dispose();
        using (ScriptedServer.Peer broken = await _server.AcceptSessionAsync())
            await ReadTokenAsync(broken);

        ScriptedServer.Peer peer = await _server.AcceptSessionAsync();
        Assert.Equal((77, SessionState.Suspended), (peer.Handshake.SessionId, _client.State));
        await AuthenticateAsync(peer);

        Assert.False((await _client.ConnectAsync(Cancellation)).Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task The_client_stops_resuming_a_lost_session_if_the_handshake_gets_no_response()
    {
        await LoseSessionAsync();
        using (ScriptedServer.Peer silent = await _server.AcceptAsync())
            Assert.Equal(77, ScriptedServer.Peer.Parse<ConnectRequest>(await silent.ReadFrameAsync()).SessionId);

        Assert.Equal(0, (await _server.AcceptSessionAsync(id: 78)).Handshake.SessionId);

        // Now that a server responds again, the client closes the lost session before it uses a new one.
        ScriptedServer.Peer peer = await _server.AcceptSessionAsync();
        Assert.Equal(77, peer.Handshake.SessionId);
        await AuthenticateAsync(peer);
        Assert.Equal(OpCode.CloseSession, (await peer.ReadRequestAsync()).Header.Type);
    }

    [Fact]
    public async Task After_an_interrupted_SASL_exchange_the_client_lets_its_lost_session_expire_before_reconnecting()
    {
        await LoseSessionAsync();
        ScriptedServer.Peer broken = await _server.AcceptSessionAsync();
        await ReadTokenAsync(broken);
        string? problem = _client.ConnectionProblem;

        broken.Dispose();
        await Eventually.HoldsAsync(() => _client.ConnectionProblem != problem, static () => "the client saw no failure");

        // The client must not reconnect within the session timeout, because a handshake would keep the lost session alive.
        _clock.Advance(SessionTimeout);
        await RunIterationsAsync();
        Assert.False(_server.HasPendingConnection, "The client connected before the session could expire.");

        _clock.Advance(SessionTimeout);
        await _server.AcceptAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        await _client.DisposeAsync();
    }

    private async Task<ScriptedServer.Peer> ConnectAsync()
    {
        Task connecting = _client.ConnectAsync(Cancellation).AsTask();
        ScriptedServer.Peer peer = await _server.AcceptSessionAsync();
        await AuthenticateAsync(peer);
        await connecting;
        return peer;
    }

    private async Task LoseSessionAsync()
    {
        await ConnectAsync();
        _clock.Advance(2 * SessionTimeout);
    }

    /// <summary>Runs enough I/O loop iterations for the client to finish one pass over the server list and connect again.</summary>
    private async Task RunIterationsAsync()
    {
        SessionLoop loop = (await _client.OperationsAsync(Cancellation)).Loop;
        for (int i = 0; i < 10; i++)
        {
            var ran = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            loop.Post(ran.SetResult);
            await ran.Task.WaitAsync(Hang.Limit, Cancellation);
        }
    }

    /// <summary>
    /// Performs the server's side of the SASL exchange. A null password imitates a server with <c>allowSaslFailedClients</c>.
    /// </summary>
    private static async Task AuthenticateAsync(ScriptedServer.Peer peer, string? password = "secret")
    {
        (int xid, byte[] token) = await ReadTokenAsync(peer);
        Assert.Empty(token);
        await peer.ReplyAsync(xid, new SaslToken([.. "realm=\"zk-sasl-md5\",nonce=\"n\",charset=utf-8,algorithm=md5-sess"u8]), zxid: 0);

        (xid, token) = await ReadTokenAsync(peer);
        string clientNonce = Encoding.ASCII.GetString(token).Split("cnonce=\"")[1].Split('"')[0];
        string key = Hex([.. Md5(Ascii($"ann:zk-sasl-md5:{password}")), .. Ascii($":n:{clientNonce}:ann")]);
        string proof = Hex(Ascii($"{key}:n:00000001:{clientNonce}:auth:{Hex(Ascii(":zookeeper/zk-sasl-md5"))}"));
        await peer.ReplyAsync(xid, new SaslToken(password is null ? null : Ascii("rspauth=" + proof)), zxid: 0);

        static byte[] Ascii(string text) => Encoding.ASCII.GetBytes(text);
        static byte[] Md5(byte[] bytes) => CryptographicOperations.HashData(HashAlgorithmName.MD5, bytes);
        static string Hex(byte[] bytes) => Convert.ToHexStringLower(Md5(bytes));
    }

    private static async Task<(int Xid, byte[] Token)> ReadTokenAsync(ScriptedServer.Peer peer)
    {
        byte[] frame = await peer.ReadFrameAsync();
        RequestHeader header = ScriptedServer.Peer.Parse<RequestHeader>(frame);
        Assert.Equal(OpCode.Sasl, header.Type);
        return (header.Xid, ScriptedServer.Peer.Parse<SaslToken>(frame[RequestHeader.Size..]).Token!);
    }
}
