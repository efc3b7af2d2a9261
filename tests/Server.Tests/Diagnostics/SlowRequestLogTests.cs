using Coordination.Protocol;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Runtime.Persistence;
using Coordination.Server.Threading;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Diagnostics;

/// <summary>Each fsync advances a manual clock, which gives every write a known latency.</summary>
public sealed class SlowRequestLogTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly FailingDisk _disk = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(100, 100, true)]
    [InlineData(100, 99, false)]
    [InlineData(0, 5000, false)]
    public async Task Request_is_logged_as_slow_if_its_latency_reaches_the_threshold(int threshold, int latency, bool isLogged)
    {
        await using TestServer server = await StartAsync(threshold);
        using RawClient client = await server.ConnectAsync();
        await CreateAsync(client, latency, "/orders");

        string expected = $"Slow request: Create \"/orders\" of session 0x{client.Session.SessionId:x} from "
            + $"127.0.0.1:{client.LocalEndPoint.Port} took {latency} ms";
        Assert.Equal(isLogged ? [true] : [], (await LinesAsync(server)).Select(line => line.Contains(expected, StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Slow_request_log_escapes_and_truncates_znode_paths()
    {
        await using TestServer server = await StartAsync(threshold: 100);
        using RawClient client = await server.ConnectAsync();
        await CreateAsync(client, 100, "/größe\" took 1 ms\u2028\u202e{0}", "/" + new string('x', 5000));

        string[] lines = await LinesAsync(server);
        Assert.Contains("""Create "/größe\" took 1 ms\u2028\u202e{0}" of session""", lines[0], StringComparison.Ordinal);
        Assert.Contains($"\"/{new string('x', 255)}\"... of session", lines[1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task At_most_ten_slow_requests_are_logged_per_interval_and_the_rest_are_only_counted()
    {
        await using TestServer server = await StartAsync(threshold: 100);
        using RawClient client = await server.ConnectAsync();
        await CreateAsync(client, 100, [.. Enumerable.Range(0, 17).Select(static i => $"/n{i}")]);
        Assert.Equal(10, (await LinesAsync(server)).Length);

        // Advance may return before the summary is logged, because the timer can fire on the event loop thread instead of this thread.
        _time.Advance(TimeSpan.FromSeconds(10));
        await Eventually.HoldsAsync(
            () => server.Log.Any(static line => line.Contains("SlowRequest: suppressed 7 more", StringComparison.Ordinal)),
            Hang.Limit, () => string.Join('\n', server.Log), TestContext.Current.CancellationToken);
    }

    /// <summary>
    /// Returns the slow-request log lines. It first waits for the event loop iteration to end, because the server logs a request after it
    /// replies.
    /// </summary>
    private static async Task<string[]> LinesAsync(TestServer server)
    {
        await server.Host.CallAsync(static (_, _) => true);
        return [.. server.Log.Where(static line => line.Contains("Slow request:", StringComparison.Ordinal))];
    }

    private async Task CreateAsync(RawClient client, int latency, params string[] paths)
    {
        _disk.Delay = () =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(latency));
            return 0;
        };
        foreach (string path in paths)
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync(path, [])).Header.Error);
        _disk.Delay = null;
    }

    private Task<TestServer> StartAsync(int threshold)
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.SlowRequestThreshold = TimeSpan.FromMilliseconds(threshold);
        options.Sync = SyncStrategy.Thread;
        return TestServer.StartAsync(options, _disk, _time);
    }
}
