using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Network;
using Coordination.Server.Network.Ensemble;
using Coordination.Server.Threading;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Network.Ensemble;

public sealed class LearnerTransportTests : IAsyncDisposable
{
    private static readonly IPEndPoint AnyPort = new(IPAddress.Loopback, 0);

    private readonly FakeTimeProvider _time = new();
    private readonly RecordedEvents _events = new();
    private readonly List<Socket> _sockets = [];
    private PollingThread? _thread;
    private LearnerTransport? _transport;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        _sockets.ForEach(static socket => socket.Dispose());
        if (_transport is not null)
        {
            await _transport.StopAsync();
            await _transport.DisposeAsync();
        }

        _thread?.Dispose();
    }

    [Theory]
    [InlineData(TransportKind.Polling)]
    [InlineData(TransportKind.Streams)]
    internal async Task A_full_observer_port_does_not_block_the_quorum_port(TransportKind kind)
    {
        LearnerTransport transport = Create(kind, new() { MaxLinks = 2 });
        IPEndPoint quorum = transport.Start(AnyPort);
        IPEndPoint observers = transport.Start(AnyPort, isForObservers: true);
        foreach ((IPEndPoint port, string expected) in new[]
        {
            (observers, "observer"), (observers, "observer"), (observers, "refused"), (quorum, "accepted"), (quorum, "accepted"), (quorum, "refused"),
        })
        {
            await DialAsync(port);
            Assert.Equal(expected, await _events.NextAsync());
        }

        // Closing one connection makes room for another under the connection limit.
        ClientConnection first = _events.Connections.First();
        if (_thread is null)
            first.Abort();
        else
            _thread.Run(first.Abort);
        await Eventually.HoldsAsync(
            async () =>
            {
                await DialAsync(observers);
                return await _events.NextAsync() is "observer";
            },
            Hang.Limit, static () => "The port stays full.", Cancellation);
    }

    /// <summary>A reconfiguration may replace a server's wildcard address with its real address and keep the port.</summary>
    [Fact]
    public void Quorum_port_can_be_rebound_from_the_wildcard_address_to_a_specific_address()
    {
        LearnerTransport transport = Create(TransportKind.Streams, new());
        foreach (IPAddress every in new[] { IPAddress.Any, WildcardAddress.Address })
        {
            IPEndPoint bound = transport.Start(new IPEndPoint(every, 0));
            Assert.Equal(bound.Port, transport.Start(new IPEndPoint(IPAddress.Loopback, bound.Port)).Port);
        }
    }

    [Fact]
    public void Unsupported_address_family_fails_with_an_IOException() =>
        Assert.Throws<IOException>(() => Create(TransportKind.Streams, new()).Start(new UnknownEndPoint()));

    [Fact]
    public async Task A_leader_with_an_invalid_address_is_unreachable()
    {
        LearnerTransport transport = Create(TransportKind.Streams, new() { Tries = 1 });
        foreach (string host in new[] { "0.0.0.0", "0:0:0:0:0:0:0:0", new string('a', 300) })
        {
            transport.Connect(1, [new HostPort(host, 2888)]);
            Assert.StartsWith($"unreachable: {host}", await _events.NextAsync(), StringComparison.Ordinal);
        }
    }

    /// <summary>
    /// A newly elected Apache leader may open its quorum port 200 ms late, so a follower keeps trying to connect for 400 ms.
    /// </summary>
    [Fact]
    public async Task Learner_retries_a_leader_that_is_not_listening_yet_for_as_long_as_Apache_does()
    {
        LinuxOnly.Require();
        LearnerTransport transport = Create(TransportKind.Polling, new());
        using ReservedPort port = new();
        long start = Stopwatch.GetTimestamp();
        transport.Connect(1, [new HostPort("127.0.0.1", port.Port)]);
        Assert.Equal($"unreachable: 127.0.0.1:{port.Port}: Connection refused", await _events.NextAsync());
        Assert.True(Stopwatch.GetElapsedTime(start) >= TimeSpan.FromMilliseconds(590), $"It was abandoned after {Stopwatch.GetElapsedTime(start)}.");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Connection_whose_security_handshake_times_out_is_closed_and_never_reaches_the_event_loop(bool isForObservers)
    {
        ScriptedSecurity security = new((_, limit) =>
        {
            _time.Advance(new LearnerTransportOptions().ConnectLimit);
            return Task.Delay(Timeout.Infinite, limit);
        });
        LearnerTransport transport = Create(TransportKind.Polling, new() { Security = security });
        IPEndPoint port = transport.Start(AnyPort, isForObservers);
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

        // Depending on timing, either the connect or the receive throws for the TCP reset.
        SocketException error = await Assert.ThrowsAsync<SocketException>(async () =>
        {
            await socket.ConnectAsync(port, Cancellation);
            await socket.ReceiveAsync(new byte[1], Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);
        });
        Assert.Equal(SocketError.ConnectionReset, error.SocketErrorCode);
        Assert.Empty(_events.Connections);
    }

    [Theory]
    [InlineData(1, "leader")]
    [InlineData(2, ": wrong certificate")]
    public async Task Failed_security_handshake_with_the_leader_counts_as_one_connect_attempt(int failures, string outcome)
    {
        ScriptedSecurity security = new((server, _) => server == 7 && failures-- > 0 ? throw new IOException("wrong certificate") : Task.CompletedTask);
        LearnerTransport transport = Create(
            TransportKind.Polling, new() { Security = security, Tries = 2, Pause = TimeSpan.Zero });
        using Socket leader = Listener.Bind(AnyPort, "test port");

        transport.Connect(7, [new HostPort("127.0.0.1", ((IPEndPoint)leader.LocalEndPoint!).Port)]);

        Assert.EndsWith(outcome, await _events.NextAsync(), StringComparison.Ordinal);
    }

    private LearnerTransport Create(TransportKind kind, LearnerTransportOptions options)
    {
        if (kind == TransportKind.Polling)
        {
            LinuxOnly.Require();
            _thread = new PollingThread(new MonotonicClock(TimeProvider.System));
        }

        _transport = new LearnerTransport(_thread, _events, options with { Time = _time });
        _thread?.Start(static () => false, static () => { });
        return _transport;
    }

    /// <summary>Connects to the port. If the server rejects the connection, the TCP reset can arrive before the connect returns.</summary>
    private async Task<Socket> DialAsync(IPEndPoint port)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _sockets.Add(socket);
        await socket.ConnectAsync(port, Cancellation).AsTask().ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return socket;
    }

    private sealed class ScriptedSecurity(Func<long, CancellationToken, Task> handshake) : IPeerSecurity
    {
        public bool IsActive => true;

        public Task<Stream> AcceptAsync(Socket socket, CancellationToken cancellationToken) => ConnectAsync(socket, -1, cancellationToken);

        public async Task<Stream> ConnectAsync(Socket socket, long server, CancellationToken cancellationToken)
        {
            await handshake(server, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
    }
}
