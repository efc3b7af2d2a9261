using System.Collections.Concurrent;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>Tests reconnects with more watches than fit into one SetWatches request.</summary>
public abstract class ManyWatchesContract(CoordinationServerFixture server)
{
    private const int AtOnce = 500;

    /// <summary>The largest frame that a server accepts by default.</summary>
    private const int MaxFrame = 0xFFFFF;

    private static readonly int Watches = TestScale.Of(2_000, 4_000, 10_000);

    private readonly ConcurrentDictionary<string, int> _events = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<int> _setWatches = new();

    [Fact]
    public async Task All_watches_are_restored_exactly_once_after_a_reconnect()
    {
        await using CoordinationClient writer = server.Connect(TimeSpan.FromSeconds(30));
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using var client = server.ClientOf(proxy.ConnectionString, static o => o.SessionTimeout = TimeSpan.FromSeconds(30));
        ZnodePath root = "/" + Guid.NewGuid().ToString("N");
        await writer.CreateAsync(root, cancellationToken: Cancellation);

        // Use long names, to imitate the path lengths of a deep tree.
        ZnodePath[] paths = [.. Enumerable.Range(0, Watches).Select(i => root / $"{i:d6}-{new string('x', 150)}")];
        await CommitAsync(writer, paths, static (transaction, path) => transaction.Create(path));
        Watched[] watched = [.. paths.Select(path => new Watched(client.Observe(path)))];
        await AllAsync(watched, static one => !one.Views.IsEmpty, "seen at first");

        proxy.Filter = Note;
        proxy.RefusesConnections = true;
        proxy.CutAll();

        // Every tenth znode changes while the client is disconnected.
        ZnodePath[] missed = [.. paths.Where(static (_, i) => i % 10 == 0)];
        await CommitAsync(writer, missed, static (transaction, path) => transaction.Set(path, "missed"u8.ToArray()));
        proxy.RefusesConnections = false;
        await AllAsync(watched, static one => one.Has(Freshness.Resynced), "resynced");
        Assert.All(watched.Where(static (_, i) => i % 10 == 0), static one => Assert.Equal(1, one.Last.Version));
        Assert.True(_setWatches.Count > 1, "The watches must not fit into a single request.");
        Assert.All(_setWatches, static length => Assert.InRange(length, 1, MaxFrame));

        _events.Clear();
        await CommitAsync(writer, paths, static (transaction, path) => transaction.Set(path, "after"u8.ToArray()));
        await AllAsync(watched, static one => one.Last.Version == (one.WasMissed ? 2 : 1), "updated after the reconnect");

        Assert.Equal(Watches, _events.Count);
        Assert.All(_events, static one => Assert.Equal(1, one.Value));
        Assert.All(watched, static one => Assert.True(one.IsWithoutRepetition, string.Join(", ", one.Views)));
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"Restored {Watches} watches with {_setWatches.Count} requests of at most {_setWatches.Max()} bytes.");
        foreach (Watched one in watched)
            one.Dispose();
    }

    private static async Task CommitAsync(CoordinationClient writer, ZnodePath[] paths, Action<IZnodeTransaction, ZnodePath> add)
    {
        foreach (ZnodePath[] some in paths.Chunk(AtOnce))
        {
            IZnodeTransaction transaction = writer.BeginTransaction();
            foreach (ZnodePath path in some)
                add(transaction, path);
            Assert.True((await transaction.TryCommitAsync(Cancellation)).Committed);
        }
    }

    private static Task AllAsync(Watched[] watched, Func<Watched, bool> condition, string what) => Eventually.HoldsAsync(
        () => Array.TrueForAll(watched, one => condition(one)),
        () => $"{watched.Count(one => !condition(one))} of {watched.Length} are not {what}");

    private FrameVerdict Note(ProxiedFrame frame)
    {
        if (frame.Number == 1)
            return FrameVerdict.Forward;

        if (frame.Direction == FrameDirection.ToServer)
        {
            if (RawClient.ReadRecord<RequestHeader>(frame.Body.Span).Type is OpCode.SetWatches or OpCode.SetWatches2)
                _setWatches.Enqueue(frame.Body.Length);
        }
        else if (RawClient.ReadRecord<ReplyHeader>(frame.Body.Span).Xid == WellKnownXid.Notification)
        {
            string path = RawClient.ReadRecord<WatcherEvent>(frame.Body.Span[ReplyHeader.Size..]).Path;
            _events.AddOrUpdate(path, 1, static (_, count) => count + 1);
        }

        return FrameVerdict.Forward;
    }

    private sealed class Watched : IObserver<ZnodeView>, IDisposable
    {
        private readonly IDisposable _subscription;

        public Watched(IObservable<ZnodeView> stream) => _subscription = stream.Subscribe(this);

        public ConcurrentQueue<(Freshness Freshness, int Version)> Views { get; } = new();

        public (Freshness Freshness, int Version) Last => Views.Last();

        public bool WasMissed => Views.Any(static view => view is { Freshness: Freshness.Resynced, Version: 1 });

        /// <summary>
        /// Whether the subscriber received each znode version exactly once, and exactly one <c>Resynced</c> notification after the outage.
        /// </summary>
        public bool IsWithoutRepetition =>
            Views.Where(static view => view.Freshness == Freshness.Live).GroupBy(static view => view.Version).All(static group => group.Count() == 1)
            && Views.Count(static view => view.Freshness == Freshness.Resynced) == 1;

        public bool Has(Freshness freshness) => Views.Any(view => view.Freshness == freshness);

        public void OnNext(ZnodeView value) => Views.Enqueue((value.Freshness, value.Current?.Stat.Version ?? -1));

        public void OnCompleted()
        {
        }

        public void OnError(Exception error) => Views.Enqueue((Freshness.Suspended, -2));

        public void Dispose() => _subscription.Dispose();
    }
}

public sealed class EmbeddedManyWatchesContract(EmbeddedServerFixture server) : ManyWatchesContract(server), IClassFixture<EmbeddedServerFixture>;
