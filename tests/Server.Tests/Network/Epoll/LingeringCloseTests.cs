using System.Net;
using System.Net.Sockets;
using Coordination.Server.Network;
using Coordination.Server.Threading;
using Coordination.Testing;
using static Coordination.Server.Network.Epoll;

namespace Coordination.Server.Tests.Network.Epoll;

public sealed class LingeringCloseTests : IDisposable
{
    private readonly PollingThread _thread;
    private readonly LingeringClose _lingeringClose;
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly Socket _client = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = (int)Hang.Limit.TotalMilliseconds };

    public LingeringCloseTests()
    {
        LinuxOnly.Require();
        _thread = new PollingThread(new MonotonicClock(TimeProvider.System));
        _lingeringClose = new LingeringClose(_thread, timeout: 2 * (int)Hang.Limit.TotalMilliseconds);
        _thread.Attach((_, key) => _lingeringClose.Ready(key), static _ => { });
        _thread.Start(static () => false, static () => { });
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        _client.Connect(_listener.LocalEndPoint!);
    }

    public void Dispose()
    {
        _client.Dispose();
        _listener.Dispose();
        _thread.Dispose();
    }

    [Fact]
    public async Task Client_receives_the_last_response_and_end_of_stream_even_if_the_server_left_requests_unread()
    {
        _client.Send(new byte[3000]);
        Part();
        byte[] response = new byte[16];
        Assert.Equal(3, _client.Receive(response));
        Assert.Equal(0, _client.Receive(response));

        // A client that has not noticed the close can keep sending without causing a reset.
        Assert.Equal(3000, _client.Send(new byte[3000]));
        Assert.Equal(0, _client.Receive(response));
        Task ended = End(waitsForPeer: true);
        _client.Close();
        await ended.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Immediate_shutdown_does_not_wait_for_the_peer_to_close()
    {
        Part();
        await End(waitsForPeer: false).WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        byte[] response = new byte[16];
        Assert.Equal(3, _client.Receive(response));
        Assert.Equal(0, _client.Receive(response));
    }

    /// <summary>The connection limit protects file descriptors, and a lingering connection still holds one.</summary>
    [Fact]
    public async Task Connection_slot_is_released_only_when_its_descriptor_is_closed()
    {
        TaskCompletionSource released = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Part(descriptor => new PolledConnection(
            descriptor, new IPEndPoint(IPAddress.Loopback, 0), events: null!, _lingeringClose, static _ => { }, () => released.TrySetResult()).Close());
        byte[] response = new byte[16];
        Assert.Equal(3, _client.Receive(response));
        Assert.Equal(0, _client.Receive(response));
        TaskCompletionSource passed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _thread.Run(passed.SetResult);
        await passed.Task.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        Assert.False(released.Task.IsCompleted);
        _client.Close();
        await released.Task.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
    }

    private void Part() => Part(descriptor => _lingeringClose.Begin(descriptor, static () => { }));

    private void Part(Action<int> part)
    {
        Assert.True(_listener.Poll(Hang.Limit, SelectMode.SelectRead));
        int descriptor = TcpSocket.Accept((int)_listener.SafeHandle.DangerousGetHandle(), out _);
        Assert.True(descriptor >= 0);
        _thread.Run(() =>
        {
            Assert.True(_thread.Epoll.TryWatch(descriptor, In | Out | Broken | EdgeTriggered, descriptor));
            Assert.Equal(3, TcpSocket.Send(descriptor, "end"u8));
            part(descriptor);
        });
    }

    private Task End(bool waitsForPeer)
    {
        TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _thread.Run(() => _lingeringClose.End(waitsForPeer, () => ended.TrySetResult()));
        return ended.Task;
    }
}
