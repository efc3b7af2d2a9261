using System.Collections.Concurrent;
using System.Net;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>However many wait for a lock, its release is news for one of them.</summary>
public sealed class HerdTests(ITestOutputHelper output)
{
    private const string Path = "/locks/herd";
    private static readonly int Contenders = ProofScale.Of(40, 200, 500);

    private readonly ConcurrentQueue<(int Connection, string Path)> _events = new();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Each_release_wakes_exactly_one_waiter()
    {
        await using EmbeddedServer server = await Frozen.StartServerAsync();
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        proxy.Filter = Note;
        var clients = new CoordinationClient[Contenders];
        for (int i = 0; i < Contenders; i++)
        {
            // One after another, so that the number of a connection is that of its client.
            clients[i] = Frozen.CreateClient(proxy.ConnectionString);
            await clients[i].ConnectAsync(Cancellation);
        }

        try
        {
            int port = IPEndPoint.Parse(server.ConnectionString).Port;
            var holds = new ConcurrentQueue<(int Connection, IDistributedLockHandle Handle)>();
            using var news = new SemaphoreSlim(0);
            Task[] all = [.. clients.Select((client, i) => AcquireAsync(client, i + 1))];

            // Everybody watches somebody: the holder its own znode, the others whoever is ahead.
            await Eventually.HoldsAsync(
                async () => await CountWatchesAsync(port) >= Contenders, Hang.Limit, () => "not everybody waits", Cancellation);
            _events.Clear();
            Assert.True(await news.WaitAsync(Hang.Limit, Cancellation));
            for (int left = Contenders - 1; left >= 0; left--)
            {
                Assert.True(holds.TryDequeue(out (int Connection, IDistributedLockHandle Handle) hold));
                string path = hold.Handle.HolderPath!.Value.Value;
                await hold.Handle.DisposeAsync();
                Assert.True(left == 0 || await news.WaitAsync(Hang.Limit, Cancellation), $"nobody holds, though {left} wait");

                // Who releases may hear of its own znode; of the others only one hears anything, and that one holds.
                IEnumerable<int> told = _events.Where(one => one.Connection != hold.Connection).Select(static one => one.Connection);
                Assert.Equal(holds.Select(static next => next.Connection), told);
                Assert.All(_events, one => Assert.Equal(path, one.Path));
                _events.Clear();
            }

            await Task.WhenAll(all);
            output.WriteLine($"{Contenders} contenders, {Contenders} releases, {Contenders - 1} of them woke one waiter each, the last nobody.");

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
        string answer = await FourLetterWord.AskAsync(port, "mntr", Cancellation);
        return int.Parse(answer.Split('\n').Single(static line => line.StartsWith("zk_watch_count", StringComparison.Ordinal)).Split('\t')[1]);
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
