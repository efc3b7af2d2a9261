using System.Net;
using Coordination.Protocol;
using Coordination.Server.Admin;
using Coordination.Server.Tests.Admin.Http;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Runtime.Persistence;
using Coordination.Testing;

namespace Coordination.Server.Tests.Monitoring;

/// <summary>Tests that health probes and scrapes get a response while the server's event loop or disk is stuck.</summary>
public sealed class StuckServerTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task HTTP_requests_fail_instead_of_hanging_while_the_event_loop_is_stuck()
    {
        await using TestServer server = await TestServer.StartAsync(HttpProbe.Options(_directory.Path), time: TimeProvider.System);
        using ManualResetEventSlim released = new();
        TaskCompletionSource stuck = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task blocking = Task.Run(() => server.Host.CallAsync((_, _) => stuck.TrySetResult() && released.Wait(2 * Hang.Limit)));
        try
        {
            await stuck.Task.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
            HttpEndpoints http = server.Host.Http!;
            string admin = $"http://{http.AdminEndpoint}";
            string[] urls = [$"http://{http.MetricsEndpoint}/metrics", $"{admin}/health/live", $"{admin}/health/ready", $"{admin}/commands/cons"];
            HttpReply[] replies = await Task.WhenAll(urls.Select(static url => HttpProbe.SendAsync(HttpMethod.Get, url)));
            Assert.All(replies, static reply => Assert.Equal(HttpStatusCode.ServiceUnavailable, reply.Status));
            Assert.All(replies, static reply => Assert.Contains("did not respond", reply.Text, StringComparison.Ordinal));
        }
        finally
        {
            released.Set();
            await blocking;
        }

        await server.Host.AwaitReplyAsync("/health/ready", HttpStatusCode.OK, "OK");
    }

    [Fact]
    public async Task A_server_whose_fsync_hangs_is_not_ready_but_can_be_scraped()
    {
        FailingDisk disk = new();
        await using TestServer server = await TestServer.StartAsync(HttpProbe.Options(_directory.Path), disk);
        using RawClient client = await server.ConnectAsync(60_000);
        using ManualResetEventSlim released = new();
        try
        {
            disk.Delay = () => released.Wait(2 * Hang.Limit) ? 0 : 1;
            await client.SendAsync(OpCode.Create, RawRequests.Create("/a", []));
            await server.Host.AwaitReplyAsync("/health/ready", HttpStatusCode.ServiceUnavailable, "fsync");
            Assert.Equal(0, (await server.Host.SamplesAsync())["ready"]);
        }
        finally
        {
            disk.Delay = null;
            released.Set();
        }

        await server.Host.AwaitReplyAsync("/health/ready", HttpStatusCode.OK, "OK");
    }
}
