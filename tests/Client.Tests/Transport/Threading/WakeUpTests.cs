using System.Net;
using System.Net.Sockets;
using Coordination.Testing;

namespace Coordination.Client.Tests;

public sealed class WakeUpTests : IDisposable
{
    private static readonly TimeSpan Endless = TimeSpan.FromDays(1);

    private readonly WakeUp _wake = new();
    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);

    public WakeUpTests()
    {
        _socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _socket.Connect(_socket.LocalEndPoint!);
        _wake.BeginWait();
    }

    [Fact]
    public async Task Spin_wait_ends_when_the_socket_has_data()
    {
        Task<bool> spinning = Task.Run(() => _wake.Spin(_socket, Endless), Cancellation);
        _socket.Send(new byte[1]);

        Assert.True(await spinning.WaitAsync(Hang.Limit, Cancellation));
        Assert.False(_wake.Spin(_socket, TimeSpan.Zero));
    }

    [Fact]
    public async Task One_call_to_Wake_ends_both_a_spin_wait_and_the_blocking_wait_that_follows_it()
    {
        Task<bool> spinning = Task.Run(
            () =>
            {
                bool hasInput = _wake.Spin(_socket, Endless);
                _wake.Wait(_socket, wantWrite: false, Endless);
                return hasInput;
            },
            Cancellation);
        _wake.Wake();

        Assert.False(await spinning.WaitAsync(Hang.Limit, Cancellation));
    }

    public void Dispose()
    {
        _socket.Dispose();
        _wake.Dispose();
    }
}
