using System.Reactive.Disposables;
using System.Reactive.Subjects;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Tests;
using Coordination.Testing;

namespace Coordination.Sdk.Slow.Tests;

/// <summary>Measures the allocations of the whole process while a reader watches 100 or 1,000 znodes on an embedded server.</summary>
[Collection(nameof(Exclusive))]
public sealed class ChangeCostTests(ITestOutputHelper output) : IAsyncDisposable
{
    private readonly EmbeddedFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Theory]
    [InlineData("tree")]
    [InlineData("cache")]
    [InlineData("picker")]
    [InlineData("partitioner")]
    public async Task Allocations_grow_linearly_with_the_number_of_changes_and_not_with_the_tree_size(string reader)
    {
        (long Single, long Full) small = await MeasureAsync(reader, 100);
        (long Single, long Full) large = await MeasureAsync(reader, 1000);

        string statistics = $"Bytes for a single and a full change: {small} at size 100, {large} at size 1000.";
        output.WriteLine(statistics);
        Assert.True(large.Single <= 2 * small.Single && large.Full <= 12 * small.Full, statistics);
    }

    private static string Id(int number) => $"m{number:D6}";

    // The list can be empty, because a lagging reader may see all deletions before the first creation.
    private static T? Last<T>(IReadOnlyList<T> items)
        where T : class => items.Count == 0 ? null : items[^1];

    /// <summary>Starts the named reader, which calls <paramref name="seen"/> with the latest ID after each change.</summary>
    private static IDisposable Start(string reader, ICoordinationClient client, ZnodePath path, Action<string?> seen)
    {
        switch (reader)
        {
            case "tree":
                return client.ObserveTree(path).Subscribe(change => seen(change.Path.Name));
            case "cache":
                var cache = new ZnodeCache(RecipeContext.Of(client), path, CacheScope.Tree);
                return new CompositeDisposable(cache.Subscribe(view => seen(view.ChildrenOf(path).LastOrDefault()?.Path.Name)), cache);
            case "picker":
                IServiceDirectory directory = client.CreateServiceDirectory(path.Parent);
                return new CompositeDisposable(
                    directory.CreatePicker(path.Name), directory.Observe(path.Name).Subscribe(list => seen(Last(list.Instances)?.Id)));
            default:
                var stop = new CancellationDisposable();
                _ = client.CreatePartitioner(path.Parent, ["a", "b"])
                    .RunAsync(static (_, token) => Task.Delay(Timeout.InfiniteTimeSpan, token), stop.Token);
                return new CompositeDisposable(stop, client.CreateGroup(path).Subscribe(view => seen(Last(view.Members)?.Id)));
        }
    }

    private async Task<(long Single, long Full)> MeasureAsync(string reader, int size)
    {
        ICoordinationClient client = await _fixture.ConnectAsync();
        ZnodePath path = $"/size-{size:D4}/members";
        byte[] data = ServiceInstanceJson.Write(new() { Name = path.Name, Id = "id", Address = "127.0.0.1", Port = 80 });
        await client.CreateAsync(path, options: new() { CreateParents = true });
        await Task.WhenAll(Enumerable.Range(0, size).Select(i => client.CreateAsync(path / Id(i), data).AsTask()));
        using var newest = new BehaviorSubject<string>("");
        using IDisposable subscription = Start(reader, client, path, id =>
        {
            if (string.CompareOrdinal(id, newest.Value) > 0 && id != path.Name)
                newest.OnNext(id!);
        });
        int oldest = 0;
        await ReplaceAsync(0);

        return (await MedianAsync(rounds: 21, count: 1), await MedianAsync(rounds: 7, count: size));

        // Use the median to exclude one-time costs, such as buffer growth, and rounds in which a second watch lags behind the measured one.
        async Task<long> MedianAsync(int rounds, int count)
        {
            long[] bytes = new long[rounds];
            for (int round = 0; round < rounds; round++)
                bytes[round] = await ReplaceAsync(count);
            return bytes.Order().ElementAt(rounds / 2);
        }

        async Task<long> ReplaceAsync(int count)
        {
            long before = GC.GetTotalAllocatedBytes(precise: true);
            foreach (int[] batch in Enumerable.Range(oldest, count).Chunk(50))
            {
                IZnodeTransaction transaction = client.BeginTransaction();
                foreach (int number in batch)
                    transaction = transaction.Delete(path / Id(number)).Create(path / Id(number + size), data);
                Assert.True((await transaction.TryCommitAsync()).Committed);
            }

            oldest += count;
            string last = Id(oldest + size - 1);
            await newest.WaitForAsync(id => id == last, CancellationToken.None).WaitAsync(Hang.Limit);
            return GC.GetTotalAllocatedBytes(precise: true) - before;
        }
    }
}
