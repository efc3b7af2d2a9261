using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Client.Tests;

/// <summary>Tests slow and unresponsive DNS with an injected resolver that maps every name to loopback.</summary>
public sealed class SlowDnsTests(EmbeddedServerFixture server) : IClassFixture<EmbeddedServerFixture>
{
    [Fact]
    public async Task Dns_result_that_arrives_after_the_attempt_timed_out_is_still_used()
    {
        var clock = new ObservedTimeProvider();
        using var timedOut = new ManualResetEventSlim();
        var logger = new FakeLogger(line => SetIfUnreachable(line, timedOut));
        int lookups = 0;
        HostResolver resolver = new(_ =>
        {
            if (Interlocked.Increment(ref lookups) > 1)
                throw new SocketException((int)SocketError.TryAgain);
            clock.Advance(TimeSpan.FromSeconds(1));
            timedOut.Wait(Hang.Limit, CancellationToken.None);
            return [IPAddress.Loopback];
        });
        await using CoordinationClient client = TestClient.From(
            new() { ConnectionString = Named(server.ConnectionString), SessionTimeout = TimeSpan.FromSeconds(1) },
            new() { Resolver = resolver, Logger = logger },
            clock);

        Assert.NotNull(await client.ExistsAsync("/", Cancellation));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_client_reconnects_to_the_last_resolved_addresses_if_DNS_fails_or_does_not_respond(bool silent)
    {
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        using var dns = new FailingDns(silent);
        await using CoordinationClient client = TestClient.From(
            new() { ConnectionString = Named(proxy.ConnectionString) }, new() { Resolver = dns.Resolver }, dns.Clock);
        SessionInfo before = await client.ConnectAsync(Cancellation);

        proxy.CutAll();

        Assert.NotNull(await client.ExistsAsync("/", Cancellation));
        Assert.Equal((before.Id, 2), (client.Session.Id, proxy.AcceptedConnections));
    }

    [Fact]
    public async Task Read_only_client_looks_for_a_read_write_server_at_the_last_resolved_addresses_if_DNS_fails()
    {
        await using var scripted = new ScriptedServer();
        using var dns = new FailingDns(silent: false);
        await using CoordinationClient client = TestClient.From(
            new() { ConnectionString = Named(scripted.ConnectionString), AllowReadOnly = true }, new() { Resolver = dns.Resolver });
        Task connecting = client.ConnectAsync(Cancellation).AsTask();
        using ScriptedServer.Peer session = await scripted.AcceptAsync();
        await session.ReadFrameAsync();
        await session.WriteAsync(new ConnectResponse(0, 60_000, 77, new byte[16], ReadOnly: true));
        await connecting;

        using ScriptedServer.Peer search = await scripted.AcceptAsync();

        Assert.Equal("isro"u8.ToArray(), await search.ReadBytesAsync(4));
        Assert.InRange(dns.Lookups, 2, int.MaxValue);
    }

    private static string Named(string endPoint) => $"localhost:{IPEndPoint.Parse(endPoint).Port}";

    private static void SetIfUnreachable(string line, ManualResetEventSlim signal)
    {
        if (line.Contains("Cannot connect to any server", StringComparison.Ordinal))
            signal.Set();
    }

    /// <summary>A resolver that succeeds once. Later lookups fail or hang.</summary>
    private sealed class FailingDns(bool silent) : IDisposable
    {
        private readonly object _gate = new();
        private bool _ended;
        private int _lookups;

        public HostResolver Resolver => new(LookUp);

        /// <summary>The test clock. Each lookup that hangs advances it by one second.</summary>
        public ObservedTimeProvider Clock { get; } = new();

        public int Lookups => Volatile.Read(ref _lookups);

        public void Dispose()
        {
            lock (_gate)
            {
                _ended = true;
                Monitor.PulseAll(_gate);
            }
        }

        private IPAddress[] LookUp(string host)
        {
            if (Interlocked.Increment(ref _lookups) == 1)
                return [IPAddress.Loopback];
            if (silent)
                Clock.Advance(TimeSpan.FromSeconds(1));
            lock (_gate)
            {
                while (silent && !_ended)
                    Monitor.Wait(_gate);
            }

            throw new SocketException((int)SocketError.TryAgain);
        }
    }
}
