using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server.Network;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Epoll;

/// <summary>How much a TLS connection reads at once. The test takes the place of the polling thread.</summary>
public sealed class PolledTlsConnectionTests : IDisposable
{
    private const int FullRecord = 16 << 10;

    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private PolledTlsConnection? _connection;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _connection?.Abort();
        _socket.Dispose();
    }

    [Fact]
    public async Task Nearly_full_buffer_does_not_split_a_record_into_tiny_reads()
    {
        await using SslStream client = await ConnectAsync();
        await WriteAsync(client, records: 1, FullRecord - 1);
        while (_connection!.Received.IsEmpty)
            Read();

        await WriteAsync(client, records: 1, FullRecord);
        int reads = 0;
        for (; _connection.Received.Length < FullRecord; reads++)
            Read();

        Assert.InRange(reads, 1, 16);
    }

    [Fact]
    public async Task Backlog_of_small_requests_stays_in_the_socket()
    {
        const int Records = 200;
        const int Length = 10_000;
        await using SslStream client = await ConnectAsync();
        Task writing = WriteAsync(client, Records, Length);

        long held = 0;
        for (int taken = 0; taken < Records * Length;)
        {
            Read();
            held = Math.Max(held, _connection!.HeldBytes);
            taken += _connection.Received.Length;
            _connection.Take(_connection.Received.Length);
        }

        await writing;
        Assert.InRange(held, 1, 2 * FullRecord);
    }

    private static async Task WriteAsync(SslStream client, int records, int length)
    {
        for (int i = 0; i < records; i++)
            await client.WriteAsync(new byte[length], Cancellation).ConfigureAwait(false);
    }

    private void Read() => Assert.True(SpinWait.SpinUntil(
        () =>
        {
            _connection!.ExpectBytes();
            return _connection.Read();
        },
        Hang.Limit));

    private async Task<SslStream> ConnectAsync()
    {
        LinuxOnly.Require();
        using TestAuthority authority = new();
        using Socket listener = Listener.Bind(new IPEndPoint(IPAddress.Loopback, 0), "test port");
        await _socket.ConnectAsync(listener.LocalEndPoint!, Cancellation);
        using Socket accepted = await listener.AcceptAsync(Cancellation);
        TlsStream server = new(new NetworkStream(accepted));
        SslStream client = new(new NetworkStream(_socket));
        X509ChainPolicy trust = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { authority.Root },
            RevocationMode = X509RevocationMode.NoCheck,
        };
        await Task.WhenAll(
            server.AuthenticateAsServerAsync(new() { ServerCertificate = authority.Issue("CN=server", use: TestAuthority.ServerUse) }, Cancellation),
            client.AuthenticateAsClientAsync(new() { TargetHost = "localhost", CertificateChainPolicy = trust }, Cancellation));

        server.Detach();
        accepted.Blocking = false;
        _connection = new(
            TcpSocket.Detach(accepted), new IPEndPoint(IPAddress.Loopback, 0), new RecordedEvents(), lingering: null!, static _ => { },
            static () => { }, server, certificate: null);
        return client;
    }
}
