using System.Net;
using Coordination.Protocol;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Embedded;

public sealed class ManualTimeTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1)]
    [InlineData(15)]
    public async Task Session_expires_only_when_the_clock_is_advanced_past_its_timeout(int steps)
    {
        FakeTimeProvider time = new();
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = time }, Stop);
        IPEndPoint endpoint = IPEndPoint.Parse(server.ConnectionString);
        using RawClient silent = await RawClient.ConnectAsync(endpoint, 30_000);
        await silent.CreateAsync("/e", [], CreateMode.Ephemeral);
        time.Advance(TimeSpan.FromSeconds(29));
        using RawClient bystander = await RawClient.ConnectAsync(endpoint, 60_000);
        Assert.NotNull(await bystander.ReadAsync("/e"));

        for (int i = 0; i < steps; i++)
            time.Advance(TimeSpan.FromSeconds(1.5) / steps);

        Assert.Null(await silent.ReadFrameAsync());
        Assert.Null(await bystander.ReadAsync("/e"));
    }

    [Fact]
    public async Task Ttl_znode_is_deleted_when_the_clock_is_advanced_past_its_ttl()
    {
        FakeTimeProvider time = new();
        EmbeddedServerOptions options = new()
        {
            TimeProvider = time,
            MaxSessionTimeout = TimeSpan.FromDays(2),
            Configure = static o => o.ExtendedTypes = true,
        };
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(options, Stop);
        IPEndPoint endpoint = IPEndPoint.Parse(server.ConnectionString);
        using RawClient client = await RawClient.ConnectAsync(endpoint, (int)TimeSpan.FromDays(2).TotalMilliseconds);
        RawReply created = await client.CallAsync(OpCode.CreateTtl, new CreateTtlRequest("/t", [], Acl.Open, CreateMode.PersistentWithTtl, 3_600_000));
        Assert.Equal(ErrorCode.Ok, created.Header.Error);
        Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.Exists, new ExistsRequest("/t", true))).Header.Error);

        time.Advance(TimeSpan.FromHours(2));

        Assert.NotNull(await client.ReadFrameAsync());
        Assert.Null(await client.ReadAsync("/t"));
    }

    [Fact]
    public async Task Server_stops_and_restarts_on_a_frozen_clock()
    {
        EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Stop);
        using RawClient client = await RawClient.ConnectAsync(IPEndPoint.Parse(server.ConnectionString));
        await client.CreateAsync("/a", []);

        await server.StopAsync(Stop).AsTask().WaitAsync(Hang.Limit, Stop);
        await server.RestartAsync(Stop);
        using RawClient again = await RawClient.ConnectAsync(IPEndPoint.Parse(server.ConnectionString));
        Assert.NotNull(await again.ReadAsync("/a"));
        await server.DisposeAsync();
    }
}
