using System.Buffers;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Network;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network;

/// <summary>A connection releases the memory of processed data, even if the peer never completes its last frame.</summary>
public sealed class HeldMemoryTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(TransportKind.Polling)]
    [InlineData(TransportKind.Streams)]
    [InlineData(TransportKind.Polling, true)]
    [InlineData(TransportKind.Streams, true)]
    internal async Task Unsent_tail_of_a_large_reply_does_not_retain_the_whole_buffer(TransportKind transport, bool tls = false)
    {
        // A quarter of the reply must exceed what the kernel buffers: the send buffer (4 MiB on Linux) plus the client's TCP window.
        const int Large = 32 << 20;
        CoordinationServerOptions options = TestServer.Options(_directory.Path, transport);
        options.MaxRequestSize = 2 * Large;
        await using TestServer server = await TestServer.StartAsync(options, tls: tls);

        // A fixed receive buffer keeps the window from growing.
        using RawClient client = await server.DialAsync(receiveBuffer: 256 << 10);
        await client.HandshakeAsync(new ConnectRequest(0, 0, 30_000, 0, new byte[16], false));
        await client.CreateAsync("/large", new byte[Large]);
        await client.SendAsync(OpCode.GetData, new GetDataRequest("/large", false));

        byte[] piece = new byte[256 << 10];
        (long Unsent, long Held) left;
        do
        {
            Assert.True(await client.ReceiveAsync(piece) > 0);
            left = await server.Host.CallAsync(static (_, traffic) => Measure(traffic.Clients.Single().Connection));
        }
        while (left.Unsent > Large / 4);

        Assert.True(left.Unsent > 0);
        Assert.InRange(left.Held, 1, Large / 2);

        static (long Unsent, long Held) Measure(ClientConnection connection) => (connection.Unsent, connection.HeldBytes);
    }

    [Theory]
    [InlineData(TransportKind.Polling)]
    [InlineData(TransportKind.Streams)]
    [InlineData(TransportKind.Polling, true)]
    [InlineData(TransportKind.Streams, true)]
    internal async Task Partial_request_does_not_retain_the_buffer_of_the_previous_large_one(TransportKind transport, bool tls = false)
    {
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path, transport), tls: tls);
        using RawClient client = await server.ConnectAsync();
        using FrameBuffer bytes = new();
        RawClient.WriteFrame(bytes, 1, OpCode.Create, RawRequests.Create("/large", new byte[900_000]));
        bytes.Write<byte>([0, 0, 0, 100]);
        await client.SendBytesAsync(bytes.WrittenMemory);
        Assert.Equal(ErrorCode.Ok, (await client.ReadReplyAsync())!.Header.Error);
        Assert.InRange(await server.Host.CallAsync(static (_, traffic) => traffic.Clients.Single().Connection.HeldBytes), 0, 16 << 10);
    }
}
