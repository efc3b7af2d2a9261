using System.Buffers.Binary;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Network;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Network;

public sealed class HostileInputTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(TransportKind.Streams, int.MaxValue)]
    [InlineData(TransportKind.Streams, 0x100000)]
    [InlineData(TransportKind.Streams, 0x4001)]
    [InlineData(TransportKind.Streams, -1)]
    [InlineData(TransportKind.Polling, int.MaxValue)]
    [InlineData(TransportKind.Polling, 0x100000)]
    [InlineData(TransportKind.Polling, 0x4001)]
    [InlineData(TransportKind.Polling, -1)]
    [InlineData(TransportKind.Polling, 0x100000, true)]
    [InlineData(TransportKind.Streams, 0x100000, true)]
    internal async Task Invalid_frame_length_closes_the_connection_without_a_reply_and_is_logged_once(
        TransportKind transport, int length, bool tls = false)
    {
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path, transport), tls: tls);
        using RawClient client = await server.DialAsync();
        byte[] bytes = new byte[64];
        BinaryPrimitives.WriteInt32BigEndian(bytes, length);

        await client.SendBytesAsync(bytes);

        Assert.Empty(await client.ReadToEndAsync());
        await server.AssertServesNewClientAsync();
        Assert.Single(server.Log, line => line.StartsWith("200 ", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(TransportKind.Streams)]
    [InlineData(TransportKind.Polling)]
    [InlineData(TransportKind.Polling, true)]
    [InlineData(TransportKind.Streams, true)]
    internal async Task Frame_of_exactly_the_maximum_size_is_accepted(TransportKind transport, bool tls = false)
    {
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path, transport), tls: tls);
        using RawClient client = await server.ConnectAsync();
        using FrameBuffer probe = new();
        RawClient.WriteFrame(probe, 1, OpCode.Create, RawRequests.Create("/big", []));
        byte[] data = new byte[JuteReader.DefaultMaxBuffer - (probe.Length - sizeof(int))];

        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/big", data)).Header.Error);
        Assert.Equal(data.Length, (await client.ReadAsync("/big"))!.Length);
    }

    [Theory]
    [InlineData(TransportKind.Streams)]
    [InlineData(TransportKind.Polling)]
    internal async Task Random_bytes_do_not_affect_other_clients(TransportKind transport)
    {
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path, transport));
        using RawClient bystander = await server.ConnectAsync();
        Random random = new(20261120);
        for (int i = 0; i < 200; i++)
        {
            using RawClient client = i % 2 == 0 ? await RawClient.DialAsync(server.Endpoint) : await server.ConnectAsync();
            byte[] bytes = new byte[random.Next(1, 4096)];
            random.NextBytes(bytes);
            if (i % 3 == 0 && bytes.Length >= sizeof(int))
                BinaryPrimitives.WriteInt32BigEndian(bytes, random.Next(0, bytes.Length));
            await client.SendBytesAsync(bytes);
        }

        Assert.Equal(ErrorCode.Ok, (await bystander.CreateAsync("/undisturbed", [])).Header.Error);
        await server.AssertServesNewClientAsync();
        Assert.False(server.Host.Faulted.IsCompleted);
    }

    [Theory]
    [InlineData(TransportKind.Streams)]
    [InlineData(TransportKind.Polling)]
    [InlineData(TransportKind.Polling, true)]
    [InlineData(TransportKind.Streams, true)]
    internal async Task Partial_frame_followed_by_end_of_stream_closes_only_its_connection(TransportKind transport, bool tls = false)
    {
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path, transport), tls: tls);
        using (RawClient client = await server.ConnectAsync())
        {
            await client.SendBytesAsync(new byte[] { 0, 0, 1, 0, 1, 2, 3 });
            client.HalfClose();
            Assert.Empty(await client.ReadToEndAsync());
        }

        await server.AssertServesNewClientAsync();
    }

    [Theory]
    [InlineData(TransportKind.Streams)]
    [InlineData(TransportKind.Polling)]
    internal async Task Connection_that_sends_its_handshake_too_slowly_or_not_at_all_is_closed_after_a_timeout(TransportKind transport)
    {
        const int Silent = 50;
        FakeTimeProvider time = new();
        CoordinationServerOptions options = TestServer.Options(_directory.Path, transport);
        options.SessionlessTimeout = TimeSpan.FromMilliseconds(600);
        await using TestServer server = await TestServer.StartAsync(options, time: time);
        using RawClient established = await server.ConnectAsync();
        RawClient[] silent = await Task.WhenAll(Enumerable.Range(0, Silent).Select(_ => RawClient.DialAsync(server.Endpoint)));
        using RawClient dripping = await RawClient.DialAsync(server.Endpoint);
        await Eventually.HoldsAsync(async () => await CountAsync() == Silent + 2, Hang.Limit, () => "not all were accepted");

        // Send one byte every 50 ms until 50 ms before the timeout. Most of the handshake is still missing.
        byte[] handshake = [0, 0, 0, 45, .. new byte[45]];
        for (int i = 0; i < 11; i++)
        {
            await dripping.SendBytesAsync(handshake.AsMemory(i, 1));
            time.Advance(TimeSpan.FromMilliseconds(50));
        }

        Assert.Equal(Silent + 2, await CountAsync());
        time.Advance(TimeSpan.FromMilliseconds(50));
        Assert.Empty(await dripping.ReadToEndAsync());
        foreach (RawClient client in silent)
        {
            Assert.Empty(await client.ReadToEndAsync());
            client.Dispose();
        }

        Assert.Equal(ErrorCode.Ok, (await established.CreateAsync("/still-here", [])).Header.Error);

        Task<int> CountAsync() => server.Host.CallAsync(static (_, traffic) => traffic.Clients.Count);
    }
}
