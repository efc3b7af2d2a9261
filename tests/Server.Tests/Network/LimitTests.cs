using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Network;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network;

public sealed class LimitTests : IDisposable
{
    private static readonly int Writes = TestScale.Of(200, 1000, 1000);
    private static readonly int Reads = TestScale.Of(80, 400, 400);

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    /// <summary>A reference would keep each short-lived connection in memory until the timeout for connections without a session.</summary>
    [Fact]
    public async Task Server_keeps_no_reference_to_closed_connections()
    {
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path));
        for (int i = 0; i < 100; i++)
        {
            using RawClient client = await server.ConnectAsync();
            await client.CallAsync(OpCode.CloseSession, default(EmptyRecord));
        }

        Assert.InRange(await server.Host.CallAsync(static (_, traffic) => traffic.SessionlessCount), 0, 2);
    }

    [Theory]
    [InlineData(TransportKind.Streams, 3, 0)]
    [InlineData(TransportKind.Streams, 0, 3)]
    [InlineData(TransportKind.Polling, 3, 0)]
    [InlineData(TransportKind.Polling, 0, 3)]
    [InlineData(TransportKind.Polling, 3, 0, true)]
    [InlineData(TransportKind.Streams, 3, 0, true)]
    internal async Task Connection_over_the_connection_limit_is_rejected_until_another_closes(
        TransportKind transport, int perAddress, int total, bool tls = false)
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path, transport);
        options.MaxConnectionsPerAddress = perAddress;
        options.MaxConnections = total;
        await using TestServer server = await TestServer.StartAsync(options, tls: tls);
        using RawClient first = await server.ConnectAsync();
        using RawClient second = await server.ConnectAsync();
        RawClient third = await server.ConnectAsync();

        // Try ten times as many connections as the limit allows.
        for (int i = 0; i < 10 * 3; i++)
            Assert.True(await IsRejectedAsync(server));
        Assert.Equal(ErrorCode.Ok, (await first.CreateAsync("/first", [])).Header.Error);

        await third.CallAsync(OpCode.CloseSession, default(EmptyRecord));
        Assert.Null(await third.ReadFrameAsync());
        third.Dispose();
        await ConnectWhenSlotIsFreeAsync(server);
    }

    [Theory]
    [InlineData(TransportKind.Streams)]
    [InlineData(TransportKind.Polling)]
    [InlineData(TransportKind.Polling, true)]
    [InlineData(TransportKind.Streams, true)]
    internal async Task Requests_over_the_outstanding_limit_wait_and_are_answered_in_order(TransportKind transport, bool tls = false)
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path, transport);
        options.MaxOutstandingRequests = 4;
        await using TestServer server = await TestServer.StartAsync(options, tls: tls);
        using RawClient one = await server.ConnectAsync();
        using RawClient two = await server.ConnectAsync();
        await one.CreateAsync("/counter", []);
        using FrameBuffer bytes = new();
        for (int xid = 10; xid < 10 + Writes; xid++)
            RawClient.WriteFrame(bytes, xid, OpCode.SetData, new SetDataRequest("/counter", [1], -1));

        await Task.WhenAll(one.SendBytesAsync(bytes.WrittenMemory), two.SendBytesAsync(bytes.WrittenMemory));
        await Task.WhenAll(ExpectAsync(one), ExpectAsync(two));

        static async Task ExpectAsync(RawClient client)
        {
            for (int xid = 10; xid < 10 + Writes; xid++)
            {
                RawReply reply = (await client.ReadReplyAsync())!;
                Assert.Equal((xid, ErrorCode.Ok), (reply.Header.Xid, reply.Header.Error));
            }
        }
    }

    [Theory]
    [InlineData(TransportKind.Streams)]
    [InlineData(TransportKind.Polling)]
    [InlineData(TransportKind.Polling, true)]
    [InlineData(TransportKind.Streams, true)]
    internal async Task Client_that_does_not_read_its_watch_events_is_disconnected_and_other_clients_are_not(
        TransportKind transport, bool tls = false)
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path, transport);
        options.MaxUnreadBytes = 64 << 10;
        await using TestServer server = await TestServer.StartAsync(options, tls: tls);
        using RawClient writer = await server.ConnectAsync();
        string path = "/" + new string('p', 60_000);
        await writer.CreateAsync(path, []);
        using RawClient slow = await server.DialAsync(receiveBuffer: 4096);
        await slow.HandshakeAsync(new ConnectRequest(0, 0, 60_000, 0, new byte[16], false));
        await slow.CallAsync(OpCode.AddWatch, new AddWatchRequest(path, AddWatchMode.Persistent));

        long start = Stopwatch.GetTimestamp();
        while (!server.Log.Any(line => line.StartsWith("202 ", StringComparison.Ordinal)))
        {
            Assert.True(Stopwatch.GetElapsedTime(start) < Hang.Limit, "The slow client was not disconnected.");
            Assert.Equal(ErrorCode.Ok, (await writer.CallAsync(OpCode.SetData, new SetDataRequest(path, [], -1))).Header.Error);
        }

        await server.AssertServesNewClientAsync();
    }

    [Theory]
    [InlineData(TransportKind.Streams)]
    [InlineData(TransportKind.Polling)]
    [InlineData(TransportKind.Polling, true)]
    [InlineData(TransportKind.Streams, true)]
    internal async Task Server_stops_reading_requests_from_a_client_that_does_not_read_its_replies(TransportKind transport, bool tls = false)
    {
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path, transport), tls: tls);
        using RawClient writer = await server.ConnectAsync();
        await writer.CreateAsync("/large", new byte[500_000]);
        using RawClient slow = await server.ConnectAsync();
        using FrameBuffer bytes = new();
        for (int xid = 10; xid < 10 + Reads; xid++)
            RawClient.WriteFrame(bytes, xid, OpCode.GetData, new GetDataRequest("/large", false));
        await slow.SendBytesAsync(bytes.WrittenMemory);
        await server.AssertServesNewClientAsync();

        int pending = await server.Host.CallAsync((_, traffic) => traffic.Clients.Max(client => client.Link.Output.Length));
        Assert.InRange(pending, 0, 4 << 20);
        for (int xid = 10; xid < 10 + Reads; xid++)
            Assert.Equal(xid, (await slow.ReadReplyAsync())!.Header.Xid);
    }

    /// <summary>Whether the server rejects a new connection. The TCP reset may arrive during the connect or just after it.</summary>
    private static async Task<bool> IsRejectedAsync(TestServer server)
    {
        try
        {
            using RawClient client = await RawClient.DialAsync(server.Endpoint);
            return (await client.ReadToEndAsync()).Length == 0;
        }
        catch (System.Net.Sockets.SocketException)
        {
            return true;
        }
    }

    /// <summary>Retries until it connects, because a closed connection briefly keeps counting toward the connection limit.</summary>
    private static async Task ConnectWhenSlotIsFreeAsync(TestServer server)
    {
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                using RawClient again = await server.ConnectAsync();
                return;
            }
            catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException)
            {
                Assert.True(Stopwatch.GetElapsedTime(start) < Hang.Limit, "No connection slot became free.");
            }
        }
    }
}
