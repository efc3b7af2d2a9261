using System.Reactive.Disposables;
using Coordination.Client;

namespace Coordination.Recipes.Tests;

/// <summary>With ten times as many znodes, applying one change and reading the result may allocate at most twice as much.</summary>
public sealed class SingleChangeCostTests
{
    private const int Changes = 20;

    [Fact]
    public void Service_directory_update_cost_does_not_grow_with_the_number_of_instances() => AssertCostIsIndependentOfSize(static client =>
        new(client.CreateServiceDirectory().Observe(ScriptedTree.Service).Subscribe(static list => Assert.NotNull(list.Instances[^1]))));

    [Theory]
    [InlineData(PickStrategy.RoundRobin)]
    [InlineData(PickStrategy.Weighted)]
    [InlineData(PickStrategy.ConsistentHash)]
    public void Picker_update_cost_after_a_failed_call_does_not_grow_with_the_number_of_instances(PickStrategy strategy) =>
        AssertCostIsIndependentOfSize(client =>
        {
            IServicePicker picker = client.CreateServiceDirectory().CreatePicker(ScriptedTree.Service, strategy);
            return new(picker, () =>
            {
                using IServiceCall call = picker.BeginCall("key")!;
                call.ReportFailure();
            });
        });

    [Fact]
    public void Http_router_update_cost_does_not_grow_with_the_number_of_instances() => AssertCostIsIndependentOfSize(static client =>
    {
        var router = new ServiceRouter(client.CreateServiceDirectory(), new(), TimeProvider.System);
        ServicePicker picker = router.PickerOf(ScriptedTree.Service, new(ScriptedTree.Service, ["http"]));
        return new(router, () => Assert.NotNull(picker.Pick()));
    });

    [Theory]
    [InlineData(CacheScope.Children)]
    [InlineData(CacheScope.Tree)]
    public void Listing_children_costs_the_same_in_a_small_and_a_large_cache(CacheScope scope) => AssertCostIsIndependentOfSize(client =>
    {
        var cache = new ZnodeCache(RecipeContext.Of(client), ScriptedTree.Root, scope);
        return new(Disposable.Create(cache.Dispose), () => Assert.NotNull(cache.Current.ChildrenOf(cache.Root).First()));
    });

    [Fact]
    public void Group_update_cost_does_not_grow_with_the_number_of_members() => AssertCostIsIndependentOfSize(static client =>
        new(client.CreateGroup(ScriptedTree.Root).Subscribe(static view => Assert.NotNull(view.Members[^1]))));

    [Fact]
    public void Partition_update_cost_does_not_grow_with_the_number_of_members() => AssertCostIsIndependentOfSize(static client =>
    {
        var ownership = new PartitionOwnership("m99");
        var set = new PartitionSet(["a", "b", "c"]);
        return new(ScriptedTree.ObservePartitioner(client).Subscribe(view => ownership.Update(view, set)));
    });

    private static void AssertCostIsIndependentOfSize(Func<ICoordinationClient, Reader> start)
    {
        Allocated(start, size: 30);
        long small = Allocated(start, size: 100);
        long large = Allocated(start, size: 1000);
        Assert.True(large <= 2 * small, $"A change allocates {small} bytes at size 100 and {large} bytes at size 1000.");
    }

    private static long Allocated(Func<ICoordinationClient, Reader> start, int size)
    {
        using var tree = new ScriptedTree();
        Reader reader = start(tree.Client);
        using IDisposable subscription = reader.Subscription;
        for (int i = 0; i < size; i++)
            tree.Send(ScriptedTree.Registration($"m{i}"));
        tree.Send(TreeChangeKind.Initialized);
        reader.Read?.Invoke();
        TreeChange[] changes =
        [
            .. Enumerable.Range(0, Changes).SelectMany(static i => (TreeChange[])
            [
                ScriptedTree.Registration($"m{i}", port: 81), ScriptedTree.Deletion(ScriptedTree.Root / $"m{i}"), ScriptedTree.Registration($"n{i}"),
            ]),
        ];

        long before = GC.GetAllocatedBytesForCurrentThread();
        foreach (TreeChange change in changes)
        {
            tree.Send(change);
            reader.Read?.Invoke();
        }

        return (GC.GetAllocatedBytesForCurrentThread() - before) / changes.Length;
    }

    private sealed record Reader(IDisposable Subscription, Action? Read = null);
}
