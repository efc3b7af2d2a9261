using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Coordination.Testing;

namespace Coordination.Client.Tests;

public sealed class TlsChannelTests : TlsClientSetup
{
    [Fact]
    public async Task Handshake_does_not_add_the_socket_to_the_runtimes_epoll_instance()
    {
        LinuxOnly.Require();
        using Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        await using SslStream server = new(Connect(socket));
        using TlsChannel channel = await OpenAsync(socket, server);

        Assert.Empty(new EpollWatchers(socket).Find());
    }

    [Fact]
    public async Task Disposing_the_socket_ends_a_handshake_with_a_silent_server()
    {
        using Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        await using NetworkStream server = Connect(socket);
        Task opening = BeginOpenAsync(socket);
        await server.ReadExactlyAsync(new byte[1], Cancellation);

        socket.Dispose();

        Assert.IsNotType<TimeoutException>(await Assert.ThrowsAnyAsync<Exception>(() => opening.WaitAsync(Hang.Limit, Cancellation)));
    }

    [Fact]
    public async Task Send_continues_where_a_full_socket_interrupted_it()
    {
        using Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        await using SslStream server = new(Connect(socket));
        using TlsChannel channel = await OpenAsync(socket, server);
        byte[] data = new byte[16 << 20];
        new Random(7).NextBytes(data);
        int sent = 0;
        SendUntilFull();
        Assert.True(channel.HasOutput);

        byte[] received = new byte[data.Length];
        Task reading = Task.Run(() => server.ReadExactlyAsync(received, Cancellation).AsTask(), Cancellation);
        while (sent < data.Length && socket.Poll(Hang.Limit, SelectMode.SelectWrite))
            SendUntilFull();

        await reading.WaitAsync(Hang.Limit, Cancellation);
        Assert.True(received.AsSpan().SequenceEqual(data));

        void SendUntilFull()
        {
            SocketError error = SocketError.Success;
            while (sent < data.Length && error == SocketError.Success)
                sent += channel.Send(data.AsMemory(sent), out error);
            Assert.True(error is SocketError.Success or SocketError.WouldBlock, $"{error}");
        }
    }

    /// <summary>Connects the socket, leaves it non-blocking as the client does, and returns the other end.</summary>
    private static NetworkStream Connect(Socket socket)
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        socket.Connect(listener.LocalEndpoint);
        socket.Blocking = false;
        return new NetworkStream(listener.AcceptSocket(), ownsSocket: true);
    }

    private Task<TlsChannel> BeginOpenAsync(Socket socket)
    {
        WriteClient("client.pem");
        TlsSettings settings = new(new TlsOptions { AuthoritiesFile = Files.Combine("ca.pem") }, configure: null);
        return Task.Factory.StartNew(
            () => TlsChannel.Open(socket, settings.For("localhost")), Cancellation, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    private async Task<TlsChannel> OpenAsync(Socket socket, SslStream server)
    {
        Task<TlsChannel> opening = BeginOpenAsync(socket);
        SslServerAuthenticationOptions options = new() { ServerCertificate = Authority.Issue("CN=server", use: TestAuthority.ServerUse) };
        await server.AuthenticateAsServerAsync(options, Cancellation);
        return await opening.WaitAsync(Hang.Limit, Cancellation);
    }
}
