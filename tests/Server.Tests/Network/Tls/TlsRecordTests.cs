using System.Buffers;
using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Network;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Tls;

/// <summary>How the transports treat TLS records, whatever TCP segments they arrive in.</summary>
public sealed class TlsRecordTests : IAsyncDisposable
{
    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private TlsFixture _fixture = null!;
    private HeldStream _network = null!;
    private SslStream _tls = null!;

    public static MatrixTheoryData<bool, SslProtocols> Cases => new([true, false], [SslProtocols.Tls12, SslProtocols.Tls13]);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        // A skipped test has not connected.
        if (_tls is not null)
        {
            await _tls.DisposeAsync();
            await _network.DisposeAsync();
        }

        _socket.Dispose();
        if (_fixture is not null)
            await _fixture.DisposeAsync();
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Request_that_arrives_with_the_end_of_the_handshake_is_answered(bool polls, SslProtocols version)
    {
        await ConnectAsync(polls, version);
        await _tls.WriteAsync("ruok"u8.ToArray(), Cancellation);

        Assert.Equal("imok", await ReadToEndAsync());
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Record_is_reassembled_from_single_bytes(bool polls, SslProtocols version)
    {
        await EstablishAsync(polls, version);
        await _tls.WriteAsync("ruok"u8.ToArray(), Cancellation);
        foreach (byte one in _network.TakeHeld())
        {
            await ConnectionsAsync();
            await _socket.SendAsync(new[] { one }, Cancellation);
        }

        Assert.Equal("imok", await ReadToEndAsync());
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Close_notify_after_data_ends_the_connection_while_the_socket_stays_open(bool polls, SslProtocols version)
    {
        await EstablishAsync(polls, version);
        await _tls.WriteAsync(new byte[2], Cancellation);
        await _tls.ShutdownAsync();
        await _socket.SendAsync(_network.TakeHeld(), Cancellation);

        await WaitForConnectionsAsync(0);
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Damaged_record_closes_only_its_connection(bool polls, SslProtocols version)
    {
        await EstablishAsync(polls, version);
        await _tls.WriteAsync(new byte[2], Cancellation);
        byte[] record = _network.TakeHeld();
        record[^1] ^= 1;
        await _socket.SendAsync(record, Cancellation);

        await WaitForConnectionsAsync(0);
        Assert.True(await _fixture.IsServedAsync(_fixture.Authority.Issue("CN=bob")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Incomplete_record_does_not_extend_the_timeout_of_a_connection_without_a_session(bool polls)
    {
        await EstablishAsync(polls, SslProtocols.None);
        await _tls.WriteAsync("ruok"u8.ToArray(), Cancellation);
        await _socket.SendAsync(_network.TakeHeld().AsMemory(..^1), Cancellation);
        _fixture.Server.Time.Advance(new CoordinationServerOptions().SessionlessTimeout);

        await WaitForConnectionsAsync(0);
    }

    [Fact]
    public async Task Idle_connection_runs_on_the_configured_transport_and_holds_no_buffer()
    {
        bool polls = TransportDefault.Kind == TransportKind.Polling;
        await EstablishAsync(polls, SslProtocols.None);
        using RawClient client = await _fixture.ConnectAsync(_fixture.Authority.Issue("CN=bob"));
        await client.CreateAsync("/large", new byte[200_000]);
        await client.CallAsync(OpCode.Ping, default(EmptyRecord));

        Assert.All(await ConnectionsAsync(), connection => Assert.Equal((polls, 0L), (connection is PolledTlsConnection, connection.HeldBytes)));
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Client_that_sends_one_request_per_record_gets_one_response_per_record(bool polls, SslProtocols version)
    {
        // Enough for several writes, which end in the middle of a response.
        const int Requests = 1000;
        await OpenSessionAsync(polls, version);
        await _tls.WriteAsync(RequestsOf(1, OpCode.Create, new CreateRequest("/large", new byte[40_000], Acl.Open, CreateMode.Persistent)), Cancellation);
        for (int i = 1; i < Requests; i++)
            await _tls.WriteAsync(RequestsOf(1, OpCode.GetData, new GetDataRequest(i % 400 == 0 ? "/large" : "/", false)), Cancellation);

        Assert.Equal(0, await CountHiddenResponsesAsync(Requests));
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Client_that_sends_many_requests_per_record_gets_many_responses_per_record(bool polls, SslProtocols version)
    {
        await OpenSessionAsync(polls, version);
        await _tls.WriteAsync(RequestsOf(100, OpCode.GetData, new GetDataRequest("/", false)), Cancellation);

        Assert.InRange(await CountHiddenResponsesAsync(100), 80, 99);
    }

    private static byte[] RequestsOf<TRequest>(int count, OpCode operation, TRequest request)
        where TRequest : IJuteRecord<TRequest>
    {
        using FrameBuffer frames = new();
        for (int i = 0; i < count; i++)
            RawClient.WriteFrame(frames, xid: 1, operation, request);
        return frames.WrittenSpan.ToArray();
    }

    private async Task OpenSessionAsync(bool polls, SslProtocols version)
    {
        await EstablishAsync(polls, version);
        using FrameBuffer frame = new();
        int mark = frame.BeginFrame();
        JuteWriter writer = new(frame);
        writer.Write(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
        writer.Flush();
        frame.EndFrame(mark);
        await _tls.WriteAsync(frame.WrittenMemory, Cancellation);
        await CountHiddenResponsesAsync(1);
    }

    /// <summary>Reads responses, and counts those that start within an earlier one's record, where polling the socket misses them.</summary>
    private async Task<int> CountHiddenResponsesAsync(int responses)
    {
        int hidden = 0;
        var length = new byte[sizeof(int)];
        for (int i = 0; i < responses; i++)
        {
            int before = _network.Records;
            await _tls.ReadExactlyAsync(length, Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);
            hidden += _network.Records == before ? 1 : 0;
            await _tls.ReadExactlyAsync(new byte[BinaryPrimitives.ReadInt32BigEndian(length)], Cancellation);
        }

        return hidden;
    }

    private async Task ConnectAsync(bool polls, SslProtocols version)
    {
        PlatformFeatures.RequireTlsServer(version);
        _fixture = await TlsFixture.StartAsync((options, _) => options.Transport = polls ? TransportKind.Polling : TransportKind.Streams);
        await _socket.ConnectAsync(_fixture.Secure, Cancellation);
        _network = new HeldStream(_socket);
        _tls = new SslStream(_network);
        await _tls.AuthenticateAsClientAsync(_fixture.OptionsOf(_fixture.Authority.Issue("CN=bob"), version), Cancellation);
    }

    private async Task EstablishAsync(bool polls, SslProtocols version)
    {
        await ConnectAsync(polls, version);
        await _socket.SendAsync(_network.TakeHeld(), Cancellation);
        await WaitForConnectionsAsync(1);
    }

    private Task<ClientConnection[]> ConnectionsAsync() =>
        _fixture.Server.Host.CallAsync(static (_, traffic) => traffic.Clients.Select(static client => client.Connection).ToArray());

    private Task WaitForConnectionsAsync(int count) => Eventually.HoldsAsync(
        async () => (await ConnectionsAsync()).Length == count, Hang.Limit, () => string.Join('\n', _fixture.Server.Log), Cancellation);

    private async Task<string> ReadToEndAsync()
    {
        using StreamReader reader = new(_tls, leaveOpen: true);
        return await reader.ReadToEndAsync(Cancellation).WaitAsync(Hang.Limit, Cancellation);
    }

    /// <summary>Holds written bytes back until the next read, or until the test takes them. Never reads beyond a record.</summary>
    private sealed class HeldStream(Socket socket) : NetworkStream(socket)
    {
        private readonly ArrayBufferWriter<byte> _held = new();
        private ReadOnlyMemory<byte> _record;

        public int Records { get; private set; }

        public byte[] TakeHeld()
        {
            byte[] held = _held.WrittenSpan.ToArray();
            _held.Clear();
            return held;
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            _held.Write(buffer.Span);
            return ValueTask.CompletedTask;
        }

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (_held.WrittenCount > 0)
                await base.WriteAsync(TakeHeld(), cancellationToken);
            if (_record.IsEmpty)
                _record = await ReadRecordAsync(cancellationToken);

            int count = Math.Min(buffer.Length, _record.Length);
            _record[..count].CopyTo(buffer);
            _record = _record[count..];
            return count;
        }

        private async Task<byte[]> ReadRecordAsync(CancellationToken cancellationToken)
        {
            await using NetworkStream input = new(Socket);
            var header = new byte[5];
            if (await input.ReadAtLeastAsync(header, header.Length, throwOnEndOfStream: false, cancellationToken) == 0)
                return [];

            var body = new byte[BinaryPrimitives.ReadUInt16BigEndian(header.AsSpan(3))];
            await input.ReadExactlyAsync(body, cancellationToken);
            Records++;
            return [.. header, .. body];
        }
    }
}
