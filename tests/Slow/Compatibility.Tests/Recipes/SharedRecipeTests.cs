using System.Globalization;
using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using System.Text;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>
/// Values, barriers, groups and queues share znodes with Curator 5.4 and kazoo 2.8, on Apache's server and on Coordination's.
/// </summary>
public sealed class SharedRecipeTests
{
    private const int Each = 50;

    private IBarrierStay? _stay;

    [Theory]
    [InlineData(PeerServerKind.Embedded)]
    [InlineData(PeerServerKind.Apache)]
    [InlineData(PeerServerKind.SecuredApplication)]
    public async Task A_counter_shared_with_Curator_and_kazoo_loses_no_increment(PeerServerKind server)
    {
        await using MixedRecipeFixture fixture = await MixedRecipeFixture.SetAsync(server, Peer.Curator, Peer.Kazoo);
        await using ISharedValue<int> count = fixture.Client.CreateSharedCount("/count");
        IDistributedCounter counter = fixture.Client.CreateCounter("/count", CounterLayout.Int32);
        await count.SetAsync(1000);

        Task<string> java = fixture[0].SendCommandAsync($"count-add /count {Each}");
        Task<string> python = fixture[1].SendCommandAsync($"count-add /count {Each}");
        for (int i = 0; i < Each; i++)
        {
            await count.UpdateAsync(static n => n + 1);
            Assert.True((await counter.AddAsync(1)).IsApplied);
        }

        Assert.True(int.Parse(await java, CultureInfo.InvariantCulture) > 1000);
        Assert.True(int.Parse(await python, CultureInfo.InvariantCulture) > 1000);
        Assert.Equal(1000 + (4 * Each), await counter.GetAsync());
    }

    [Theory]
    [InlineData(PeerServerKind.Embedded)]
    [InlineData(PeerServerKind.Apache)]
    [InlineData(PeerServerKind.SecuredApplication)]
    public async Task The_atomic_long_and_shared_value_recipes_interoperate_with_Curator(PeerServerKind server)
    {
        await using MixedRecipeFixture fixture = await MixedRecipeFixture.SetAsync(server, Peer.Curator);
        IDistributedCounter counter = fixture.Client.CreateCounter("/long");
        Task<string> java = fixture[0].SendCommandAsync($"long-add /long {Each}");
        for (int i = 0; i < Each; i++)
            Assert.True((await counter.AddAsync(1)).IsApplied);
        Assert.True(long.Parse(await java, CultureInfo.InvariantCulture) >= Each);
        Assert.Equal(2 * Each, await counter.GetAsync());

        await using ISharedValue<long> number = fixture.Client.CreateSharedLongCount("/long");
        Versioned<long> read = await number.GetAsync();
        Assert.NotNull(await number.TrySetAsync(read, 1L << 40));
        Assert.Null(await number.TrySetAsync(read, 7));
        Assert.Equal($"{(1L << 40) + 1}", await fixture[0].SendCommandAsync("long-add /long 1"));

        await using ISharedValue<string> text = fixture.Client.CreateSharedText("/text");
        Versioned<string> coordination = await text.SetAsync("dotnet");
        Assert.Equal("dotnet", await fixture[0].SendCommandAsync("value-set /text java"));
        await text.FirstAsync(static v => v.Value == "java").Timeout(Hang.Limit).ToTask();
        Assert.Null(await text.TrySetAsync(coordination, "late"));
    }

    [Theory]
    [InlineData(PeerServerKind.Embedded)]
    [InlineData(PeerServerKind.Apache)]
    [InlineData(PeerServerKind.SecuredApplication)]
    public async Task A_barrier_blocks_Curator_kazoo_and_Coordination_clients_and_any_of_them_can_open_it(PeerServerKind server)
    {
        await using MixedRecipeFixture fixture = await MixedRecipeFixture.SetAsync(server, Peer.Curator, Peer.Kazoo);
        IDistributedBarrier gate = fixture.Client.CreateBarrier("/gate");

        Assert.True(await gate.CloseAsync());
        Task<string>[] waiting = [fixture[0].SendCommandAsync("barrier-wait /gate"), fixture[1].SendCommandAsync("barrier-wait /gate")];
        await fixture[0].SendCommandAsync("barrier-set /gate");
        await fixture[1].SendCommandAsync("barrier-set /gate");
        Assert.DoesNotContain(waiting, static w => w.IsCompleted);
        Assert.True(await gate.OpenAsync());
        Assert.Equal(["through", "through"], await Task.WhenAll(waiting));

        foreach ((int closes, int opens) in new[] { (0, 1), (1, 0) })
        {
            await fixture[closes].SendCommandAsync("barrier-set /gate");
            await fixture.Client.SyncAsync("/gate");
            Task coordination = gate.WaitAsync(Hang.Limit).AsTask();
            await Assert.ThrowsAsync<TimeoutException>(async () => await gate.WaitAsync(TimeSpan.FromMilliseconds(100)));
            Assert.False(coordination.IsCompleted);
            Assert.Equal("removed", await fixture[opens].SendCommandAsync("barrier-remove /gate"));
            await coordination;
        }
    }

    [Theory]
    [InlineData(PeerServerKind.Embedded)]
    [InlineData(PeerServerKind.Apache)]
    [InlineData(PeerServerKind.SecuredApplication)]
    public async Task Clients_in_three_languages_enter_and_leave_a_double_barrier_together(PeerServerKind server)
    {
        await using MixedRecipeFixture fixture = await MixedRecipeFixture.SetAsync(server, Peer.Curator, Peer.Kazoo);
        IDistributedDoubleBarrier meeting = fixture.Client.CreateDoubleBarrier("/meeting", 3);
        for (int last = 0; last < 3; last++)
        {
            // In each round, a different participant is the last to enter and leave.
            Func<Task>[] enter =
            [
                async () => Assert.Equal("entered", await fixture[0].SendCommandAsync("meeting-enter /meeting 3")),
                async () => Assert.Equal("entered", await fixture[1].SendCommandAsync("meeting-enter /meeting 3")),
                async () => _stay = await meeting.EnterAsync(Hang.Limit),
            ];
            Func<Task>[] leave =
            [
                async () => Assert.Equal("left", await fixture[0].SendCommandAsync("meeting-leave /meeting")),
                async () => Assert.Equal("left", await fixture[1].SendCommandAsync("meeting-leave /meeting")),
                async () => await _stay!.LeaveAsync(Hang.Limit),
            ];
            Task[] entering = [.. enter.Where((_, i) => i != last).Select(static e => e())];
            await UntilChildrenAsync(fixture.Client, "/meeting", static n => n == 2);
            Assert.DoesNotContain(entering, static e => e.IsCompleted);
            await enter[last]();
            await Task.WhenAll(entering);

            Task[] leaving = [.. leave.Where((_, i) => i != last).Select(static l => l())];
            await UntilChildrenAsync(fixture.Client, "/meeting", static n => n <= 3);
            Assert.DoesNotContain(leaving, static l => l.IsCompleted);
            await leave[last]();
            await Task.WhenAll(leaving);
            await UntilChildrenAsync(fixture.Client, "/meeting", static n => n == 0);
        }
    }

    [Theory]
    [InlineData(PeerServerKind.Embedded)]
    [InlineData(PeerServerKind.Apache)]
    [InlineData(PeerServerKind.SecuredApplication)]
    public async Task Curator_and_Coordination_members_form_one_group(PeerServerKind server)
    {
        await using MixedRecipeFixture fixture = await MixedRecipeFixture.SetAsync(server, Peer.Curator);
        IGroup group = fixture.Client.CreateGroup("/group");
        IPersistentNode coordination = group.Join("dotnet", "8080"u8.ToArray());
        await coordination.WaitUntilPresentAsync();
        await fixture[0].SendCommandAsync("group-join /group java 9090");

        await group.FirstAsync(static v => v.Members.Count == 2).Timeout(Hang.Limit).ToTask();
        Assert.Equal(
            [("dotnet", "8080"), ("java", "9090")],
            (await group.GetMembersAsync()).Select(static m => (m.Id, Encoding.UTF8.GetString(m.Data.Span))));
        await Eventually.HoldsAsync(
            async () => await fixture[0].SendCommandAsync("group-list /group") == "dotnet=8080;java=9090;",
            static () => "Curator does not list both members");
        await coordination.DisposeAsync();
        await Eventually.HoldsAsync(
            async () => await fixture[0].SendCommandAsync("group-list /group") == "java=9090;",
            static () => "Curator still lists the removed member");
        await fixture[0].SendCommandAsync("group-leave /group");
        await group.FirstAsync(static v => v.Members.Count == 0).Timeout(Hang.Limit).ToTask();
    }

    [Theory]
    [InlineData(PeerServerKind.Embedded)]
    [InlineData(PeerServerKind.Apache)]
    [InlineData(PeerServerKind.SecuredApplication)]
    public async Task Curator_and_Coordination_can_each_acquire_multiple_leases_from_the_same_semaphore(PeerServerKind server)
    {
        await using MixedRecipeFixture fixture = await MixedRecipeFixture.SetAsync(server, Peer.Curator);
        IDistributedSemaphore semaphore = fixture.Client.CreateSemaphore("/leases", 3);

        Assert.Equal("2", await fixture[0].SendCommandAsync("leases-take /leases 3 2 60000"));
        Assert.Null(await semaphore.TryAcquireAsync(2));
        Task<IDistributedSemaphoreLeases> waiting = semaphore.AcquireAsync(2, Hang.Limit).AsTask();
        await UntilChildrenAsync(fixture.Client, "/leases/leases", static n => n == 4);
        Assert.False(waiting.IsCompleted);
        Assert.Equal("returned", await fixture[0].SendCommandAsync("leases-return /leases"));

        await using IDistributedSemaphoreLeases coordination = await waiting;
        Assert.Equal("0", await fixture[0].SendCommandAsync("leases-take /leases 3 2 500"));
        await coordination.Leases[0].DisposeAsync();
        Assert.Equal("2", await fixture[0].SendCommandAsync("leases-take /leases 3 2 60000"));
    }

    [Fact]
    public async Task Coordination_takes_over_and_refreshes_a_TTL_znode_created_by_Curator()
    {
        await using MixedRecipeFixture fixture = await MixedRecipeFixture.SetAsync(apache: true, Peer.Curator);
        Assert.Equal("true", await fixture[0].SendCommandAsync("ttl-keep /kept/ttl java 2000"));
        await UntilChildrenAsync(fixture.Client, "/kept/ttl", static n => n == 1);
        long czxid = (await fixture.Client.ExistsAsync("/kept/ttl"))!.Value.Czxid;

        await using IPersistentNode coordination =
            fixture.Client.KeepNode("/kept/ttl", "dotnet"u8.ToArray(), new() { TimeToLive = TimeSpan.FromSeconds(2) });
        await coordination.WaitUntilPresentAsync();
        Assert.Equal("left", await fixture[0].SendCommandAsync("ttl-leave /kept/ttl"));
        int touched = (await fixture.Client.ExistsAsync("/kept/ttl/touch"))!.Value.Version;
        await Eventually.HoldsAsync(
            async () => (await fixture.Client.ExistsAsync("/kept/ttl/touch"))!.Value.Version > touched + 1,
            static () => "Coordination did not refresh the znode");

        Znode znode = (await fixture.Client.TryGetAsync("/kept/ttl"))!;
        Assert.Equal((czxid, "dotnet"), (znode.Stat.Czxid, Encoding.UTF8.GetString(znode.Data.Span)));
    }

    [Theory]
    [InlineData(PeerServerKind.Embedded)]
    [InlineData(PeerServerKind.Apache)]
    [InlineData(PeerServerKind.SecuredApplication)]
    public async Task Queue_items_pass_between_Curator_and_Coordination_in_both_directions(PeerServerKind server)
    {
        await using MixedRecipeFixture fixture = await MixedRecipeFixture.SetAsync(server, Peer.Curator);
        long now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        string[] puts =
        [
            "queue-put /q/Fifo one", "queue-put /q/Fifo two",
            "priority-put /q/Priority two 5", "priority-put /q/Priority one -1",
            $"delay-put /q/Delay two {now - 1000}", $"delay-put /q/Delay one {now - 2000}",
            "id-put /q/Identified one b", "id-put /q/Identified two a",
            "simple-put /q/Simple one", "simple-put /q/Simple two",
        ];
        foreach (string put in puts)
            Assert.Equal("true", await fixture[0].SendCommandAsync(put));

        foreach (QueueKind kind in Enum.GetValues<QueueKind>())
        {
            IDistributedQueue queue = fixture.Client.CreateQueue($"/q/{kind}", new() { Kind = kind });
            Assert.Equal(2, await queue.CountAsync());
            Assert.Equal(["one", "two"], await TakeAsync(queue, 2));
            Assert.Equal(0, await queue.CountAsync());
        }

        IDistributedQueue shared = fixture.Client.CreateQueue("/q/Fifo");
        Assert.Equal("started", await fixture[0].SendCommandAsync("queue-take /q/Fifo /q/Fifo-locks"));
        await shared.PutAsync("back"u8.ToArray());
        await fixture[0].ExpectTextAsync("took back");
        await UntilChildrenAsync(fixture.Client, "/q/Fifo", static n => n == 0);
        await fixture.Client.CreateQueue("/q/Simple", new() { Kind = QueueKind.Simple }).PutAsync("raw"u8.ToArray());
        Assert.Equal("raw", await fixture[0].SendCommandAsync("simple-take /q/Simple"));
    }

    private static async Task<List<string>> TakeAsync(IDistributedQueue queue, int count)
    {
        using var limit = new CancellationTokenSource(Hang.Limit);
        var taken = new List<string>();
        await foreach (IQueueItem item in queue.TakeAsync(limit.Token))
        {
            await using (item)
            {
                taken.Add(Encoding.UTF8.GetString(item.Data.Span));
                Assert.True(await item.CompleteAsync(limit.Token));
            }

            if (taken.Count == count)
                break;
        }

        return taken;
    }

    private static Task UntilChildrenAsync(CoordinationClient client, string path, Func<int, bool> wanted) =>
        client.WaitForChildrenAsync(path, names => wanted(names?.Count ?? 0));
}
