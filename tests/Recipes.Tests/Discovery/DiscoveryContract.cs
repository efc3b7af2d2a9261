using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The behavior of service registration and the directory, tested against every kind of server.</summary>
public abstract class DiscoveryContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Znode = "/services/stock/one";

    private static readonly ServiceInstance One = new()
    {
        Name = "stock",
        Id = "one",
        Address = "10.0.0.1",
        Port = 80,
        RegisteredAt = DateTimeOffset.FromUnixTimeMilliseconds(1700000000000),
    };

    [Fact]
    public async Task An_instance_is_listed_until_it_is_deregistered()
    {
        IServiceDirectory directory = _two.CreateServiceDirectory();
        await using IServiceRegistration registration = _one.RegisterService(One);
        await UntilAsync(registration, RegistrationState.Registered);

        Assert.Equal([One], await directory.GetInstancesAsync("stock"));
        Assert.Equal(["stock"], await directory.GetServicesAsync());
        Znode znode = (await _two.TryGetAsync(Znode))!;
        Assert.Equal(_one.Session.Id, znode.Stat.EphemeralOwner);
        await registration.DisposeAsync();
        Assert.Empty(await directory.GetInstancesAsync("stock"));
        Assert.Empty(await directory.GetInstancesAsync("unknown"));
    }

    [Fact]
    public async Task Updating_a_service_registration_does_not_recreate_its_znode()
    {
        await using IServiceRegistration registration = _one.RegisterService(One);
        await UntilAsync(registration, RegistrationState.Registered);
        Znode before = (await _two.TryGetAsync(Znode))!;

        await registration.UpdateAsync(One with { Enabled = false });

        Znode after = (await _two.TryGetAsync(Znode))!;
        Assert.Equal(before.Stat.Czxid, after.Stat.Czxid);
        Assert.Equal(1, after.Stat.Version);
        Assert.Equal([One with { Enabled = false }], await _two.CreateServiceDirectory().GetInstancesAsync("stock"));
    }

    [Fact]
    public async Task Picking_an_instance_or_updating_a_service_registration_fails_once_the_client_is_disposed()
    {
        IServiceRegistration registration = _one.RegisterService(One);
        await UntilAsync(registration, RegistrationState.Registered);
        using IServicePicker picker = _one.CreateServiceDirectory().CreatePicker("nobody");
        Task picking = picker.PickAsync().AsTask();

        await ((IAsyncDisposable)_one).DisposeAsync();

        await Assert.ThrowsAsync<ObjectDisposedException>(() => picking.WaitAsync(Hang.Limit));
        Task updating = Task.Run(async () => await registration.UpdateAsync(One with { Enabled = false }));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => updating.WaitAsync(Hang.Limit));
        await registration.DisposeAsync();
    }

    [Fact]
    public async Task A_service_instance_is_registered_again_in_the_next_session()
    {
        await using IServiceRegistration registration = _one.RegisterService(One);
        await UntilAsync(registration, RegistrationState.Registered);
        long before = _one.Session.Id;

        await Fixture.EndSessionAsync(_one);

        await RecipeFixture.UntilAsync(
            async () => await _two.TryGetAsync(Znode) is { } znode && znode.Stat.EphemeralOwner != before, "the instance is registered by the new session");
    }

    [Fact]
    public async Task A_service_instance_is_registered_again_if_its_znode_is_deleted_or_overwritten()
    {
        await using IServiceRegistration registration = _one.RegisterService(One);
        await UntilAsync(registration, RegistrationState.Registered);
        IServiceDirectory directory = _two.CreateServiceDirectory();

        await _two.DeleteAsync(Znode);
        await RecipeFixture.UntilAsync(async () => await _two.ExistsAsync(Znode) is not null, "the deleted instance is back");
        await _two.SetAsync(Znode, "rubbish"u8.ToArray());

        await RecipeFixture.UntilAsync(async () => (await directory.GetInstancesAsync("stock")).SequenceEqual([One]), "the overwritten instance is back");
    }

    [Fact]
    public async Task A_service_instance_is_registered_after_the_old_session_that_owned_its_znode_ends()
    {
        await _two.CreateAsync(Znode, ServiceInstanceJson.Write(One), new() { Kind = CreateKind.Ephemeral, CreateParents = true });
        await using IServiceRegistration registration = _one.RegisterService(One);

        await Fixture.EndSessionAsync(_two);

        await UntilAsync(registration, RegistrationState.Registered);
        Assert.Equal(_one.Session.Id, (await _one.TryGetAsync(Znode))!.Stat.EphemeralOwner);
    }

    [Fact]
    public async Task The_service_directory_tracks_instances_and_skips_znodes_with_invalid_data()
    {
        IServiceDirectory directory = _two.CreateServiceDirectory();
        var snapshots = new LatestSnapshot(directory.Observe("stock"));
        await snapshots.UntilAsync(static s => s.Instances.Count == 0);

        await using IServiceRegistration registration = _one.RegisterService(One);
        await snapshots.UntilAsync(static s => s.Instances.SequenceEqual([One]));
        await _one.CreateAsync("/services/stock/broken", "no json"u8.ToArray());
        await snapshots.UntilAsync(static s => s.BrokenEntries == 1 && s.Instances.SequenceEqual([One]));
        await registration.UpdateAsync(One with { Port = 81 });
        await snapshots.UntilAsync(static s => s.Instances is [{ Port: 81 }]);
        await registration.DisposeAsync();
        await snapshots.UntilAsync(static s => s.Instances.Count == 0 && s.BrokenEntries == 1);
    }

    [Fact]
    public async Task A_picker_selects_the_enabled_instances_round_robin()
    {
        using IServicePicker picker = _two.CreateServiceDirectory().CreatePicker("stock");
        Assert.Null(picker.Pick());
        Task<ServiceInstance> first = picker.PickAsync().AsTask();
        await using IServiceRegistration one = _one.RegisterService(One);
        await using IServiceRegistration two = _one.RegisterService(One with { Id = "two" });
        await using IServiceRegistration off = _one.RegisterService(One with { Id = "off", Enabled = false });

        await first.WaitAsync(Hang.Limit);
        await RecipeFixture.UntilAsync(() => picker.Pick()?.Id != picker.Pick()?.Id, "both instances are known");

        string[] picks = [.. Enumerable.Range(0, 4).Select(_ => picker.Pick()!.Id)];
        Assert.Equal(picks[0], picks[2]);
        Assert.Equal(["one", "two"], picks[..2].Order());
    }

    /// <summary>
    /// Curator gives <c>DYNAMIC_SEQUENTIAL</c> instances a sequence number only in the znode name, not in the id in their JSON.
    /// </summary>
    [Fact]
    public async Task Service_instances_in_sequential_znodes_are_distinct_even_if_their_JSON_has_the_same_id()
    {
        CreateOptions numbered = new() { Kind = CreateKind.EphemeralSequential, CreateParents = true };
        ServiceInstance worker = One with { Id = "w-", ServiceType = ServiceType.DynamicSequential };
        foreach (int port in new[] { 1, 2 })
            await _one.CreateAsync("/services/stock/w-", ServiceInstanceJson.Write(worker with { Port = port }), numbered);
        await _two.SyncAsync("/services/stock");
        IServiceDirectory directory = _two.CreateServiceDirectory();
        using IServicePicker picker = directory.CreatePicker("stock");

        ServiceInstance first = await picker.PickAsync().AsTask().WaitAsync(Hang.Limit);
        ServiceInstance second = picker.Pick()!;

        Assert.Equal([1, 2], new[] { first.Port!.Value, second.Port!.Value }.Order());
        IEnumerable<string> ids = (await directory.GetInstancesAsync("stock")).Select(static instance => instance.Id);
        Assert.Equal(["w-0000000000", "w-0000000001"], ids.Order(StringComparer.Ordinal));
    }

    private static async Task UntilAsync(IServiceRegistration registration, RegistrationState state) =>
        await registration.Status.FirstAsync(status => status.State == state).Timeout(Hang.Limit).ToTask();

    private sealed class LatestSnapshot(IObservable<ServiceSnapshot> snapshots)
    {
        private readonly IObservable<ServiceSnapshot> _latest = Replaying(snapshots);

        public async Task UntilAsync(Func<ServiceSnapshot, bool> condition) => await _latest.FirstAsync(condition).Timeout(Hang.Limit).ToTask();

        private static IObservable<ServiceSnapshot> Replaying(IObservable<ServiceSnapshot> snapshots)
        {
            var latest = snapshots.Replay(1);
            latest.Connect();
            return latest;
        }
    }
}

public sealed class DiscoveryInMemoryTests() : DiscoveryContract(new FakeFixture());
