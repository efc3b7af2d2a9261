using System.Globalization;
using System.Reactive.Linq;
using System.Reactive.Subjects;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Testing;
using NSubstitute;
using static Coordination.Recipes.Tests.PartitionInstances;

namespace Coordination.Recipes.Tests;

/// <summary>The observer connects through a proxy, and the members connect directly.</summary>
public sealed class ObservedOwnersTests : IAsyncLifetime
{
    private const string Work = PartitionInstances.Path;

    private static readonly CreateOptions Ephemeral = new() { Kind = CreateKind.Ephemeral, CreateParents = true, RefuseValuesInParents = false };

    private readonly BehaviorSubject<PartitionOwners?> _seen = new(null);
    private EmbeddedServer _server = null!;
    private FaultProxy _proxy = null!;
    private CoordinationClient _direct = null!;
    private CoordinationClient _observer = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await FrozenTime.StartServerAsync();
        _proxy = FaultProxy.Start(_server.ConnectionString);
        _direct = FrozenTime.CreateClient(_server.ConnectionString);
        _observer = FrozenTime.CreateClient(_proxy.ConnectionString);
    }

    public async ValueTask DisposeAsync()
    {
        await _observer.DisposeAsync();
        await _direct.DisposeAsync();
        await _proxy.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task An_observer_writes_nothing_and_follows_a_join_a_drain_and_the_end_of_the_group()
    {
        using IDisposable subscription = _observer.ObservePartitionOwners(Work).Subscribe(_seen);
        Assert.Equal(PartitionOwners.Unknown, await UntilAsync(static _ => true));
        Assert.Null(await _direct.ExistsAsync(Work));

        using var stop = new CancellationTokenSource();
        using var drained = new BehaviorSubject<string[]>(Names(6));
        Task ada = RunAsync("ada", drained, stop.Token);
        await UntilAsync(static owners => CountOf(owners, "ada") == 6);
        Task bob = RunAsync("bob", Observable.Return(Names(6)), stop.Token);
        PartitionOwners shared = await UntilAsync(static owners => CountOf(owners, "ada") == 3 && CountOf(owners, "bob") == 3);
        Assert.Null(shared.OwnerOf("unlisted"));

        drained.OnNext([]);
        await UntilAsync(static owners => CountOf(owners, "bob") == 6);
        await stop.CancelAsync();
        await Task.WhenAll(ada, bob).WaitAsync(Hang.Limit);
        await UntilAsync(static owners => !owners.IsKnown);

        await _observer.DisposeAsync();
        await _seen.LastOrDefaultAsync().Timeout(Hang.Limit);
    }

    [Fact]
    public async Task The_owners_are_unknown_while_the_group_hashes()
    {
        using IDisposable subscription = _observer.ObservePartitionOwners(Work).Subscribe(_seen);
        await using PartitionInstances group = new();
        _ = group.Start(_direct, Names(6));
        await UntilAsync(static owners => CountOf(owners, RecipeContext.DefaultIdentity) == 6);

        await using (_direct.CreateGroup(Members).Join())
            await UntilAsync(static owners => !owners.IsKnown);

        await UntilAsync(static owners => CountOf(owners, RecipeContext.DefaultIdentity) == 6);
    }

    [Fact]
    public async Task The_owners_of_a_fixed_list_are_known()
    {
        await using PartitionInstances group = new();
        group.StartFixed(_direct, Names(6));
        await group.UntilCountsAsync(6);

        Assert.Equal(6, CountOf(await _observer.ObservePartitionOwners(Work).FirstAsync().Timeout(Hang.Limit), RecipeContext.DefaultIdentity));
    }

    [Fact]
    public async Task The_owners_are_unknown_once_the_last_member_has_left()
    {
        await _direct.DeleteAsync(await StoreAsync(Work, 2));

        Assert.False((await _observer.ObservePartitionOwners(Work).FirstAsync().Timeout(Hang.Limit)).IsKnown);
    }

    [Fact]
    public async Task A_partition_whose_owner_has_left_has_none_and_other_data_is_unknown()
    {
        ZnodePath ada = await StoreAsync(Work, 2);
        await _direct.CreateAsync($"{Assignment}/{Guid.NewGuid()}.1.0", "bob"u8.ToArray(), Ephemeral);
        using IDisposable subscription = _observer.ObservePartitionOwners(Work).Subscribe(_seen);
        await UntilAsync(static owners => owners.OwnerOf("p1") == "ada");

        await _direct.DeleteAsync(ada);
        await UntilAsync(static owners => owners.Identities is { Count: 0 });

        await _direct.SetAsync(Assignment, "other data"u8.ToArray());
        await UntilAsync(static owners => !owners.IsKnown);
    }

    [Fact]
    public async Task A_denied_read_is_logged_once_and_the_owners_are_unknown_until_it_is_allowed()
    {
        await StoreAsync(Work, 2);
        await _direct.SetAclAsync(Assignment, [new(Permissions.Admin, "world", "anyone")]);
        var time = new ObservedTimeProvider();
        var log = new FakeLogger();
        using IDisposable subscription = OwnerWatch.Observe(new RecipeContext(_observer, log, RecipeMetrics.None, time), Work).Subscribe(_seen);
        Assert.Equal(PartitionOwners.Unknown, await UntilAsync(static _ => true));
        await time.AdvanceToTimerAsync(TimeSpan.FromSeconds(1));
        await time.WaitForTimerAsync(TimeSpan.FromSeconds(1));

        await _direct.SetAclAsync(Assignment, [new(Permissions.All, "world", "anyone")]);

        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => _seen.Value!.OwnerOf("p0") == "ada", "the owners are known");
        Assert.Single(log.Collector.Problems());
    }

    [Theory]
    [InlineData(null, Work)]
    [InlineData("zk", $"zk:{Work}")]
    public async Task A_process_without_a_worker_keeps_the_last_owners_in_an_outage_even_for_a_new_subscriber(string? client, string key)
    {
        ZnodePath ada = await StoreAsync(Work, 2);
        var services = new ServiceCollection();
        ICoordinationBuilder builder = client is null
            ? services.AddCoordination(_proxy.ConnectionString)
            : services.AddKeyedCoordination(client, options => options.ConnectionString = _proxy.ConnectionString);
        builder.UseTestClock().AddPartitionOwners(Work);
        await using ServiceProvider provider = services.BuildServiceProvider();
        IObservable<PartitionOwners> changes = provider.GetRequiredKeyedService<IObservable<PartitionOwners>>(key);
        Assert.Equal("ada", (await changes.FirstAsync().Timeout(Hang.Limit)).OwnerOf("p0"));

        _proxy.RefusesConnections = true;
        _proxy.CutAll();
        using IDisposable subscription = changes.Subscribe(_seen);
        Assert.Equal("ada", (await UntilAsync(static owners => owners.Freshness == Freshness.Suspended)).OwnerOf("p0"));

        await _direct.SetAsync(ada, "bob"u8.ToArray());
        _proxy.RefusesConnections = false;
        Assert.Equal("bob", (await UntilAsync(static owners => owners.Freshness == Freshness.Resynced)).OwnerOf("p0"));
    }

    [Fact]
    public void A_partitioned_service_registers_its_owners_once()
    {
        var services = new ServiceCollection();
        services.AddSingleton(Substitute.For<IPartitionedService>())
            .AddCoordination(_server.ConnectionString).AddPartitionedService<IPartitionedService>(Work, ["a"])
            .AddPartitionedService<IPartitionedService>("/other", ["a"]).AddPartitionOwners("/other");

        Assert.Equal([Work, "/other"], services.Where(static one => one.ServiceType == typeof(IObservable<PartitionOwners>)).Select(static one => one.ServiceKey as string));
    }

    [Fact]
    public async Task Observing_10000_partitions_takes_no_more_watches_than_observing_60()
    {
        await StoreAsync("/small", 60);
        await StoreAsync("/large", 10_000);

        using IDisposable small = _observer.ObservePartitionOwners("/small").Subscribe(_seen);
        await UntilAsync(static owners => CountOf(owners, "ada") == 60);
        int forSmall = await CountWatchesAsync();
        using IDisposable large = _observer.ObservePartitionOwners("/large").Subscribe(_seen);
        await UntilAsync(static owners => CountOf(owners, "ada") == 10_000);

        Assert.Equal((1, 1), (forSmall, await CountWatchesAsync() - forSmall));
    }

    private static int CountOf(PartitionOwners owners, string identity) => owners.Identities?.Values.Count(owner => owner == identity) ?? 0;

    private Task<PartitionOwners> UntilAsync(Func<PartitionOwners, bool> wanted) =>
        _seen.Where(static owners => owners is not null).Select(static owners => owners!).WaitForAsync(wanted, Cancellation).WaitAsync(Hang.Limit);

    private Task RunAsync(string identity, IObservable<string[]> names, CancellationToken stop) => _direct
        .CreatePartitioner(Work, names, new() { Identity = identity }).RunAsync(static (_, token) => Task.Delay(Timeout.Infinite, token), stop);

    /// <summary>Assigns all partitions to "ada" without running them, and returns the znode with that identity.</summary>
    private async Task<ZnodePath> StoreAsync(ZnodePath path, int partitions)
    {
        var set = new PartitionSet(Names(partitions));
        string id = PartitionMember.NewId(set.Digest);
        ZnodePath assignment = PartitionAssignment.PathOf(path);
        Znode reference = await _direct.CreateAsync(assignment / $"{id}.1.0", "ada"u8.ToArray(), Ephemeral);
        await _direct.SetAsync(assignment, (PartitionAssignment.None with { Shares = [new(id, [set.Digest], set.Keys)] }).ToBytes());
        return reference.Path;
    }

    private async Task<int> CountWatchesAsync()
    {
        string[] lines = (await FourLetterWord.SendCommandAsync(_server.Port, "mntr", Cancellation)).Split('\n');
        return int.Parse(lines.Single(static line => line.StartsWith("zk_watch_count", StringComparison.Ordinal)).Split('\t')[1], CultureInfo.InvariantCulture);
    }
}
