using System.Reactive.Linq;
using System.Reflection;
using Coordination.Client;
using Coordination.Protocol;
using NSubstitute;

namespace Coordination.Recipes.Tests;

/// <summary>Users can replace every interface of the client and the recipes with an NSubstitute fake.</summary>
public sealed class FakesTests
{
    private static readonly Assembly[] Packages = [typeof(ICoordinationClient).Assembly, typeof(IDistributedLock).Assembly];

    private static IEnumerable<Type> Interfaces =>
        from package in Packages
        from type in package.GetExportedTypes()
        where type.IsInterface
        select type.IsGenericTypeDefinition ? type.MakeGenericType([.. type.GetGenericArguments().Select(static _ => typeof(string))]) : type;

    [Fact]
    public void Every_public_interface_can_be_faked_and_each_of_its_members_called()
    {
        int members = 0;
        foreach (Type type in Interfaces)
        {
            object fake = Substitute.For([type], []);
            foreach (MethodInfo method in MethodsOf(type))
            {
                fake.ClearReceivedCalls();
                method.Invoke(fake, [.. method.GetParameters().Select(static parameter => Nothing(parameter.ParameterType))]);
                Assert.Single(fake.ReceivedCalls());
                members++;
            }
        }

        Assert.True(members > 100, $"{members} members were found.");
    }

    [Fact]
    public void Every_return_type_of_a_public_interface_can_be_constructed()
    {
        var notConstructible =
            from type in Interfaces
            from method in MethodsOf(type)
            from response in PartsOf(method.ReturnType)
            where Packages.Contains(response.Assembly) && !CanBeConstructed(response)
            select $"{type.Name}.{method.Name} answers with {response.Name}, which has no public constructor";
        Assert.Empty(notConstructible.Distinct(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_faked_client_returns_configured_reads_writes_and_changes()
    {
        var znode = new Znode("/prices/tea", "250"u8.ToArray(), new ZnodeStat { Version = 3 });
        var client = Substitute.For<ICoordinationClient>();
#pragma warning disable CA2012 // The substitute records the call; its result is not awaited.
        client.TryGetAsync("/prices/tea").Returns(new ValueTask<Znode?>(znode));
        client.TrySetAsync("/prices/tea", default, 2).ReturnsForAnyArgs(new ValueTask<ZnodeStat?>((ZnodeStat?)null));
        client.BeginTransaction().Check("/prices/tea", 3).TryCommitAsync().Returns(new ValueTask<TransactionOutcome>(new TransactionOutcome(true, [])));
#pragma warning restore CA2012
        client.Observe("/prices/tea").Returns(Observable.Return(new ZnodeView("/prices/tea", znode, Freshness.Live)));
        client.Session.Returns(new SessionInfo(1, TimeSpan.FromSeconds(6), server: null, CancellationToken.None));

        Assert.Same(znode, await client.TryGetAsync("/prices/tea"));
        Assert.Null(await client.TryGetAsync("/prices/coffee"));
        Assert.Null(await client.TrySetAsync("/prices/tea", "300"u8.ToArray(), 2));
        Assert.True((await client.BeginTransaction().Check("/prices/tea", 3).TryCommitAsync()).Committed);
        Assert.Same(znode, (await client.Observe("/prices/tea").FirstAsync()).Current);
        Assert.Equal(1, client.Session.Id);
    }

    [Fact]
    public async Task Faked_recipes_return_configured_values()
    {
        using var lost = new CancellationTokenSource();
        var term = Substitute.For<LeaderTerm>();
        term.HandleLostToken.Returns(lost.Token);
        var latch = Substitute.For<ILeaderLatch>();
        var item = Substitute.For<IQueueItem>();
        item.Data.Returns("job"u8.ToArray());
        var queue = Substitute.For<IDistributedQueue>();
        queue.TakeAsync().ReturnsForAnyArgs(new[] { item }.ToAsyncEnumerable());
        var cache = Substitute.For<IZnodeCache>();
        var tenant = new Znode("/tenants/7", default, default);
        cache.Current.Returns(new ZnodeCacheView("/tenants", [tenant]));
        var price = Substitute.For<ISharedValue<int>>();
        price.Current.Returns(new Versioned<int>(10, 0, 1));
        var counter = Substitute.For<IDistributedCounter>();
#pragma warning disable CA2012 // The substitute records the call; its result is not awaited.
        latch.WaitForLeadershipAsync().ReturnsForAnyArgs(new ValueTask<LeaderTerm>(term));
        counter.AddAsync(1).ReturnsForAnyArgs(new ValueTask<CounterResult>(new CounterResult(CounterOutcome.Unknown, 1, 2)));
#pragma warning restore CA2012

        await lost.CancelAsync();
        await using LeaderTerm led = await latch.WaitForLeadershipAsync();
        Assert.True(led.HandleLostToken.IsCancellationRequested);
        await foreach (IQueueItem taken in queue.TakeAsync())
            await taken.CompleteAsync();
        await item.Received(1).CompleteAsync();
        Assert.Same(tenant, cache.Current.Find("/tenants/7"));
        Assert.Same(tenant, Assert.Single(cache.Current.ChildrenOf("/tenants")));
        Assert.Equal(10, price.Current.Value);
        Assert.False((await counter.AddAsync(1)).IsApplied);
    }

    private static IEnumerable<MethodInfo> MethodsOf(Type type) =>
        from declaring in type.GetInterfaces().Prepend(type)
        from method in declaring.GetMethods(BindingFlags.Public | BindingFlags.Instance)
        select method.IsGenericMethodDefinition
            ? method.MakeGenericMethod([.. method.GetGenericArguments().Select(static _ => typeof(string))])
            : method;

    private static object? Nothing(Type type) => type.IsValueType ? Activator.CreateInstance(type) : null;

    private static IEnumerable<Type> PartsOf(Type type) => type.GetGenericArguments().SelectMany(PartsOf).Prepend(type);

    private static bool CanBeConstructed(Type type) =>
        type.IsInterface || type.IsValueType || (type.IsAbstract && !type.IsSealed) || type.GetConstructors().Length > 0;
}
