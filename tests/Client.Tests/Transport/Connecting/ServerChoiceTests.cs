using System.Collections.Concurrent;
using System.Net;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

public sealed class ServerChoiceTests
{
    [Fact]
    public async Task A_host_name_is_resolved_again_for_every_connection_attempt()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Cancellation);
        int asked = 0;

        // The name first resolves to an address on which no server listens.
        Assert.SkipWhen(OperatingSystem.IsMacOS(), "macOS does not route 127.0.0.2 to loopback.");
        HostResolver resolver = new(_ => [Interlocked.Increment(ref asked) == 1 ? IPAddress.Parse("127.0.0.2") : IPAddress.Loopback]);
        await using CoordinationClient client = TestClient.From(new() { ConnectionString = $"moving.test:{PortOf(server)}" }, new() { Resolver = resolver });
        await client.ConnectAsync(Cancellation);

        Assert.InRange(asked, 2, int.MaxValue);
    }

    [Fact]
    public async Task Clients_with_the_same_connection_string_do_not_all_try_the_same_server_first() =>
        Assert.Equal(["localhost", "one.test", "two.test"], (await FirstChoicesAsync(prefersLocal: false, atMost: 200)).Order(StringComparer.Ordinal));

    [Fact]
    public async Task A_client_that_prefers_a_local_server_always_tries_it_first() =>
        Assert.Equal(["localhost"], await FirstChoicesAsync(prefersLocal: true, atMost: 12));

    private static int PortOf(EmbeddedServer server) => IPEndPoint.Parse(server.ConnectionString).Port;

    /// <summary>
    /// Creates clients and returns the hosts that they try first. Stops early once all three hosts have been tried first.
    /// </summary>
    private static async Task<HashSet<string>> FirstChoicesAsync(bool prefersLocal, int atMost)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Cancellation);
        int port = PortOf(server);
        CoordinationOptions options = new() { ConnectionString = $"one.test:{port},two.test:{port},localhost:{port}", PreferLocalServer = prefersLocal };
        HashSet<string> first = new(StringComparer.Ordinal);
        for (int i = 0; i < atMost && first.Count < 3; i++)
        {
            ConcurrentQueue<string> asked = new();
            HostResolver resolver = new(host =>
            {
                asked.Enqueue(host);
                return [IPAddress.Loopback];
            });
            await using CoordinationClient client = TestClient.From(options, new() { Resolver = resolver });
            await client.ConnectAsync(Cancellation);
            first.Add(asked.First());
        }

        return first;
    }
}
