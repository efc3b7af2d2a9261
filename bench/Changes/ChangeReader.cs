using System.Globalization;
using System.Reactive.Disposables;
using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Recipes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Bench.Changes;

/// <summary>One way to watch a set of znodes.</summary>
/// <param name="Observe">Starts the reader and returns a stream of the number of changes that it has seen.</param>
internal sealed record ChangeReader(string Name, ChangeKind Kind, Func<ChangeFixture, IObservable<int>> Observe)
{
    public static readonly ChangeReader[] All =
    [
        new("`ObserveTree`", ChangeKind.Replace, static fixture => fixture.Reader.ObserveTree(fixture.Members)
            .Where(change => change.After is not null && change.Path != fixture.Members)
            .Select(change => fixture.ChangesUpTo(change.Path.Name))),
        new("`Observe`, one stream per znode", ChangeKind.Set, static fixture => fixture.Keys.Select(fixture.Reader.Observe).Merge()
            .Scan(fixture.Written - fixture.Size, static (count, _) => count + 1)),
        new("`ObserveChildren`", ChangeKind.Replace, static fixture => fixture.Reader.ObserveChildren(fixture.Members)
            .Select(view => fixture.ChangesUpTo(Last(view.Current!.Names)))) { ReadsEverything = true },
        new("cache and `ChildrenOf`", ChangeKind.Replace, Cache),
        new("group", ChangeKind.Replace, Group),
        new("group and partitioner, 64 partitions", ChangeKind.Replace, Partitioner),
        new("service directory", ChangeKind.Replace, static fixture => Directory(fixture, picker: null)),
        new("service directory and picker", ChangeKind.Replace, static fixture => Observable.Using(
            () => fixture.Reader.CreateServiceDirectory(fixture.Root).CreatePicker(fixture.Members.Name), picker => Directory(fixture, picker))),
        new("live options, one key bound", ChangeKind.Set, static fixture => Options<Prices>(fixture, "Shop:Prices").Select(static p => p.Vat))
        {
            Size = 200,
            LatencyTarget = TimeSpan.FromMilliseconds(50),
        },
        new("live options, all keys bound", ChangeKind.Set, static fixture => Options<Shop>(fixture, "Shop").Select(static s => s.Prices.Vat))
        {
            Size = 200,
            LatencyTarget = TimeSpan.FromMilliseconds(50),
            ReadsEverything = true,
        },
    ];

    /// <summary>The number of znodes in the small fixture. The large fixture has ten times as many.</summary>
    public int Size { get; init; } = 100;

    /// <summary>Whether the reader is designed to rebuild its whole result on every change, and so has no per-change cost target.</summary>
    public bool ReadsEverything { get; init; }

    /// <summary>The target for the median latency of a single change in the large fixture, or null for no target.</summary>
    public TimeSpan? LatencyTarget { get; init; }

    // The list can be empty, because a lagging reader can see all deletions before the first creation.
    private static T? Last<T>(IReadOnlyList<T> items)
        where T : class => items.Count == 0 ? null : items[^1];

    private static IObservable<int> Cache(ChangeFixture fixture) => Observable.Create<int>(async (observer, cancellationToken) =>
    {
        await using IZnodeCache cache = fixture.Reader.CreateCache(fixture.Members);
        await foreach (ZnodeCacheView view in cache.WatchAsync(cancellationToken))
            observer.OnNext(fixture.ChangesUpTo(view.ChildrenOf(fixture.Members).LastOrDefault()?.Path.Name));
    });

    private static IObservable<int> Group(ChangeFixture fixture) =>
        fixture.Reader.CreateGroup(fixture.Members).Select(view => fixture.ChangesUpTo(Last(view.Members)?.Id));

    // Partitioners and pickers raise no change events, so a second subscriber to the same znodes reports the progress.
    private static IObservable<int> Partitioner(ChangeFixture fixture) => Observable.Using(
        static () => new CancellationDisposable(),
        stop =>
        {
            IEnumerable<string> partitions = Enumerable.Range(0, 64).Select(static i => i.ToString(CultureInfo.InvariantCulture));
            _ = fixture.Reader.CreatePartitioner(fixture.Root, partitions)
                .RunAsync(static (_, token) => Task.Delay(Timeout.InfiniteTimeSpan, token), stop.Token);
            return Group(fixture);
        });

    private static IObservable<int> Directory(ChangeFixture fixture, IServicePicker? picker) => fixture.Reader.CreateServiceDirectory(fixture.Root)
        .Observe(fixture.Members.Name).Do(_ => picker?.Pick()).Select(list => fixture.ChangesUpTo(Last(list.Instances)?.Id));

    private static IObservable<T> Options<T>(ChangeFixture fixture, string section)
        where T : class, new() => Observable.Using(
        () =>
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
            builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:Coordination", fixture.Server)]);
            builder.AddCoordination().AddConfiguration(fixture.Root.Value, static source => source.ReloadDelay = TimeSpan.Zero).AddLiveOptions<T>(section);
            return builder.Build();
        },
        static host => host.Services.GetRequiredService<IObservable<T>>());

    private sealed class Prices
    {
        public int Vat { get; set; }
    }

    private sealed class Shop
    {
        public Dictionary<string, int> Items { get; } = new(StringComparer.Ordinal);

        public Prices Prices { get; } = new();
    }
}
