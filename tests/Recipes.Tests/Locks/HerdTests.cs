using System.Collections.Concurrent;
using System.Net;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public sealed class HerdTests(ITestOutputHelper output)
{
    private const string Path = "/locks/herd";
    private static readonly int Contenders = TestScale.Of(40, 200, 500);

    private readonly ConcurrentQueue<(int Connection, string Path)> _events = new();

    [Fact]
    public async Task Each_release_wakes_exactly_one_waiter()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        proxy.Filter = Note;
        var clients = new CoordinationClient[Contenders];
        for (int i = 0; i < Contenders; i++)
        {
            // The clients connect sequentially, so that each connection's number identifies its client.
            clients[i] = FrozenTime.CreateClient(proxy.ConnectionString);
            await clients[i].ConnectAsync(Cancellation);
        }

        try
        {
            int port = IPEndPoint.Parse(server.ConnectionString).Port;
            var holds = new ConcurrentQueue<(int Connection, IDistributedLockHandle Handle)>();
            using var news = new SemaphoreSlim(0);
            Task[] all = [.. clients.Select((client, i) => AcquireAsync(client, i + 1))];

            // Each client has one watch: the holder on its own znode, and each waiter on its predecessor.
            await Eventually.HoldsAsync(async () => await CountWatchesAsync(port) >= Contenders, () => "some waiters have no watch");
            _events.Clear();
            Assert.True(await news.WaitAsync(Hang.Limit, Cancellation));
            for (int left = Contenders - 1; left >= 0; left--)
            {
                Assert.True(holds.TryDequeue(out (int Connection, IDistributedLockHandle Handle) hold));
                string path = hold.Handle.HolderPath!.Value.Value;
                await hold.Handle.DisposeAsync();
                Assert.True(left == 0 || await news.WaitAsync(Hang.Limit, Cancellation), $"None of {left} waiters got the lock.");

                // The releasing client may be notified about its own znode. The only other client to be notified is the new holder.
                IEnumerable<int> reported = _events.Where(one => one.Connection != hold.Connection).Select(static one => one.Connection);
                Assert.Equal(holds.Select(static next => next.Connection), reported);
                Assert.All(_events, one => Assert.Equal(path, one.Path));
                _events.Clear();
            }

            await Task.WhenAll(all);
            output.WriteLine($"Each of the first {Contenders - 1} of {Contenders} releases woke exactly one waiter.");

            async Task AcquireAsync(CoordinationClient client, int connection)
            {
                holds.Enqueue((connection, await client.CreateLock(Path).AcquireAsync(cancellationToken: Cancellation)));
                news.Release();
            }
        }
        finally
        {
            await Task.WhenAll(clients.Select(static client => client.DisposeAsync().AsTask()));
        }
    }

    private static async Task<int> CountWatchesAsync(int port)
    {
        string response = await FourLetterWord.SendCommandAsync(port, "mntr", Cancellation);
        return int.Parse(response.Split('\n').Single(static line => line.StartsWith("zk_watch_count", StringComparison.Ordinal)).Split('\t')[1]);
    }

    private FrameVerdict Note(ProxiedFrame frame)
    {
        if (frame is { Direction: FrameDirection.ToClient, Number: > 1 }
            && RawClient.ReadRecord<ReplyHeader>(frame.Body.Span).Xid == WellKnownXid.Notification)
        {
            _events.Enqueue((frame.Connection, RawClient.ReadRecord<WatcherEvent>(frame.Body.Span[ReplyHeader.Size..]).Path));
        }

        return FrameVerdict.Forward;
    }
}
