using System.Net;
using System.Net.Sockets;

namespace Coordination.Server.Tests.Hosting;

/// <summary>Tests that the server does not need the thread pool. The test runs alone because it blocks the pool.</summary>
[Collection(nameof(Slow.Tests.Exclusive))]
public sealed class BlockedPoolTests
{
    [Fact]
    public async Task A_blocked_thread_pool_does_not_stop_the_server()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux has the polling transport.");
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(cancellationToken: TestContext.Current.CancellationToken);
        IPEndPoint endpoint = IPEndPoint.Parse(server.ConnectionString);

        // Never disposed, because a queued work item may use it after the test ends.
        ManualResetEventSlim release = new();
        ThreadPool.GetMinThreads(out int workers, out _);
        for (int i = 0; i < workers + 64; i++)
            ThreadPool.UnsafeQueueUserWorkItem(_ => release.Wait(), null);
        try
        {
            // Use a dedicated thread and blocking calls, so that the test does not need the thread pool either.
            byte[] response = new byte[4];
            Thread asking = new(() =>
            {
                using Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
                socket.Connect(endpoint);
                socket.ReceiveTimeout = 20_000;
                socket.Send("ruok"u8);
                for (int got = 0; got < response.Length;)
                    got += socket.Receive(response, got, response.Length - got, SocketFlags.None);
            });
            asking.Start();
            Assert.True(asking.Join(TimeSpan.FromSeconds(20)));
            Assert.Equal("imok"u8.ToArray(), response);
        }
        finally
        {
            release.Set();
        }
    }
}
