using System.Net;
using System.Net.Sockets;
using Coordination.Server.Network;
using Coordination.Server.Threading;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Epoll;

public sealed class TakeOverTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Socket_leaves_the_runtimes_epoll_instance_and_keeps_the_input_that_its_handshake_read_ahead()
    {
        LinuxOnly.Require();
        RecordedEvents events = new();
        using PollingThread thread = new(new MonotonicClock(TimeProvider.System));
        await using PollingTransport transport = new(thread, events);
        thread.Start(static () => false, static () => { });
        using Socket listener = Listener.Bind(new IPEndPoint(IPAddress.Loopback, 0), "test port");
        using Socket client = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.LocalEndPoint!, Cancellation);
        using Socket socket = await listener.AcceptAsync(Cancellation);
        await using PeerStream stream = new(new NetworkStream(socket), (IPEndPoint)socket.RemoteEndPoint!);
        ValueTask<bool> handshake = stream.FillToAsync(3, Cancellation);
        await client.SendAsync(new byte[] { 1, 2, 3 }, Cancellation);
        Assert.True(await handshake);
        EpollWatchers watchers = new(socket);
        string runtime = Assert.Single(watchers.Find());

        transport.TakeOver(socket, new SecuredStream(stream), stream.Remote, events.Accepted, events.AcceptFailed, static () => { });

        Assert.Equal(("accepted", "readable"), (await events.NextAsync(), await events.NextAsync()));
        Assert.Equal([1, 2, 3], Assert.Single(events.Connections).Received.ToArray());
        Assert.NotEqual(runtime, Assert.Single(watchers.Find()));
        await transport.StopAsync(Cancellation);
    }
}
