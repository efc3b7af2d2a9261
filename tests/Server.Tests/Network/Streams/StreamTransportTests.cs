using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Network;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Network.Streams;

public sealed class StreamTransportTests : IAsyncDisposable
{
    private readonly RecordedEvents _events = new();
    private readonly Socket _peer = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly StreamTransport _transport;
    private bool _wrapsStream;

    public StreamTransportTests() => _transport = new StreamTransport(_events, new FakeTimeProvider())
    {
        AcceptHandshake = (socket, remote, _) =>
        {
            Stream stream = new NetworkStream(socket, ownsSocket: true);
            return Task.FromResult(new SecuredStream(_wrapsStream ? new PeerStream(stream, remote) : stream));
        },
    };

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync()
    {
        _peer.Dispose();
        return _transport.DisposeAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task TCP_reset_ends_the_connection_and_later_output_is_dropped(bool wrapsStream)
    {
        ClientConnection connection = await ConnectAsync(wrapsStream);
        _peer.Close(0);
        await ReadAsync(connection);
        Assert.True(connection.HasEnded);

        Send(connection, [1, 2, 3]);
        await DrainAsync(connection);
        Assert.Equal(0, connection.Unsent);
    }

    /// <summary>The event loop calls EndRead when it resumes a connection that it had paused for backpressure.</summary>
    [Fact]
    public async Task Calling_EndRead_while_a_read_is_pending_loses_no_data()
    {
        ClientConnection connection = await ConnectAsync();
        Assert.False(connection.Read());
        connection.EndRead();
        Assert.False(connection.Read());
        Assert.Equal((false, 0), (connection.HasEnded, connection.HeldBytes));

        await _peer.SendAsync(new byte[] { 7 }, Cancellation);
        await ReadAsync(connection);
        Assert.Equal([7], connection.Received.ToArray());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Output_that_exceeds_the_socket_buffer_arrives_unchanged(bool wrapsStream)
    {
        ClientConnection connection = await ConnectAsync(wrapsStream);
        byte[] sent = new byte[16 << 20];
        new Random(1).NextBytes(sent);
        Send(connection, sent);
        Assert.True(connection.IsSending);

        byte[] received = new byte[sent.Length];
        await using NetworkStream peer = new(_peer);
        await Task.WhenAll(peer.ReadExactlyAsync(received, Cancellation).AsTask(), DrainAsync(connection));
        Assert.True(sent.AsSpan().SequenceEqual(received));
        Assert.Equal((sent.Length, 0), (connection.SentBytes, connection.HeldBytes));
    }

    [Fact]
    public async Task Client_receives_the_last_reply_even_if_the_server_closes_with_unread_requests()
    {
        ClientConnection connection = await ConnectAsync();
        await _peer.SendAsync(new byte[3000], Cancellation);
        Send(connection, [1, 2, 3]);
        connection.Close();

        await using NetworkStream peer = new(_peer);
        using MemoryStream received = new();
        await peer.CopyToAsync(received, Cancellation);
        Assert.Equal([1, 2, 3], received.ToArray());
    }

    /// <summary>Sends the bytes and then overwrites the buffer, as the next reply would.</summary>
    private static void Send(ClientConnection connection, byte[] bytes)
    {
        using FrameBuffer output = new();
        output.Write<byte>(bytes);
        connection.Send(output);
        output.GetSpan(bytes.Length).Clear();
    }

    private async Task<ClientConnection> ConnectAsync(bool wrapsStream = false)
    {
        _wrapsStream = wrapsStream;
        Listener listener = new(Listener.Bind(new IPEndPoint(IPAddress.Loopback, 0), "test port"), new ConnectionCounter(0, 0), _events.Accepted);
        _transport.Listen(listener);
        await _peer.ConnectAsync(listener.Endpoint, Cancellation);
        Assert.Equal("accepted", await _events.NextAsync());
        return _events.Connections.Single();
    }

    private async Task ReadAsync(ClientConnection connection)
    {
        while (!connection.Read())
            Assert.Equal("readable", await _events.NextAsync());
    }

    private async Task DrainAsync(ClientConnection connection)
    {
        while (connection.IsSending)
        {
            if (await _events.NextAsync() is "writable")
                connection.EndSend();
        }
    }
}
