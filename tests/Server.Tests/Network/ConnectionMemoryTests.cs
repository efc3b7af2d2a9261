using System.Buffers;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Threading;
using Coordination.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Network;

/// <summary>TLS connections that run out of memory. The stream under the TLS session throws in place of an allocation.</summary>
public sealed class ConnectionMemoryTests : IDisposable
{
    private static readonly IPEndPoint Remote = new(IPAddress.Loopback, 1);

    private readonly RecordedEvents _events = new();
    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp);
    private Socket? _accepted;
    private ClientConnection? _connection;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _connection?.Abort();
        _accepted?.Dispose();
        _socket.Dispose();
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task Lack_of_memory_is_reported(bool isPolled, bool reads)
    {
        await FailAsync(isPolled, reads, new InsufficientMemoryException());

        Assert.Equal([Remote], _events.OutOfMemoryAt);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task Other_failure_is_not_reported_as_a_lack_of_memory(bool isPolled, bool reads)
    {
        await FailAsync(isPolled, reads, new IOException());

        Assert.Empty(_events.OutOfMemoryAt);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Report_that_runs_out_of_memory_too_ends_only_the_connection(bool isPolled)
    {
        _events.ReportFailure = new InsufficientMemoryException();

        await FailAsync(isPolled, reads: true, new InsufficientMemoryException());

        Assert.Single(_events.OutOfMemoryAt);
    }

    [Fact]
    public void Many_reports_cause_one_log_entry()
    {
        FakeLogger logger = new();
        LearnerInputs events = new(static _ => { }, new ServerLog(logger, new MonotonicClock(new FakeTimeProvider(), true)));

        events.OutOfMemory(Remote);
        events.OutOfMemory(Remote);

        FakeLogRecord entry = Assert.Single(logger.Collector.GetSnapshot());
        Assert.Equal((948, LogLevel.Warning), (entry.Id.Id, entry.Level));
    }

    private async Task FailAsync(bool isPolled, bool reads, Exception failure)
    {
        if (isPolled)
            LinuxOnly.Require();
        TlsStream tls = await ConnectAsync(failure);
        _connection = isPolled
            ? new PolledTlsConnection(TcpSocket.Detach(_accepted!), Remote, _events, lingering: null!, static _ => { }, static () => { }, tls, null)
            : new StreamConnection(_accepted!, new SecuredStream(tls), Remote, _events);
        if (reads)
        {
            if (_connection is PolledConnection polled)
                polled.Preload([]);
            _connection.Read();
            Assert.True(_connection.HasEnded);
            return;
        }

        FrameBuffer output = new();
        output.Write<byte>([1, 2, 3]);
        _connection.Send(output);
        Assert.Equal(0, _connection.Unsent);
    }

    private async Task<TlsStream> ConnectAsync(Exception failure)
    {
        using TestAuthority authority = new();
        using Socket listener = Listener.Bind(new IPEndPoint(IPAddress.Loopback, 0), "test port");
        await _socket.ConnectAsync(listener.LocalEndPoint!, Cancellation);
        _accepted = await listener.AcceptAsync(Cancellation);
        FailingStream network = new(_accepted);
        TlsStream server = new(network);
        await using SslStream client = new(new NetworkStream(_socket));
        X509ChainPolicy trust = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { authority.Root },
            RevocationMode = X509RevocationMode.NoCheck,
        };
        await Task.WhenAll(
            server.AuthenticateAsServerAsync(new() { ServerCertificate = authority.Issue("CN=server", use: TestAuthority.ServerUse) }, Cancellation),
            client.AuthenticateAsClientAsync(new() { TargetHost = "localhost", CertificateChainPolicy = trust }, Cancellation));
        network.Failure = failure;
        return server;
    }
}
