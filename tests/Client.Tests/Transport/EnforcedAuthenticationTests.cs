using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

/// <summary>Tests the client against a server that rejects every request from an unauthenticated connection.</summary>
public sealed class EnforcedAuthenticationTests
{
    [Fact]
    public async Task Credentials_are_sent_before_the_request_that_closes_a_lost_session()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(
            new()
            {
                TimeProvider = new FakeTimeProvider(),
                Configure = static options => (options.Security.EnforceAuthentication, options.Security.EnforcedSchemes) = (true, ["digest"]),
            },
            Cancellation);
        var clock = new ObservedTimeProvider();
        await using var client = TestClient.From(
            new()
            {
                ConnectionString = server.ConnectionString,
                Credentials = { CoordinationCredential.Digest("ann", "secret") },
            },
            clock: clock);
        await client.CreateAsync("/owner", options: new() { Kind = CreateKind.Ephemeral }, cancellationToken: Cancellation);

        clock.Advance(2 * client.Session.Timeout);

        Assert.Null(await client.ExistsAsync("/owner", Cancellation));
    }
}
