using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>What a contender's data says about its caller's other locks, and that this never costs a lock.</summary>
public sealed class WaitNotesTests : LockCallers
{
    private static int PlainBytes => $"{Me} application=Coordination.Recipes.Tests".Length;

    [Fact]
    public async Task Only_a_lock_inside_others_names_them_and_a_custom_identity_names_none()
    {
        await using IDistributedLockHandle outer = await One.CreateLock("a b").AcquireAsync();
        await using IDistributedLockHandle inner = await One.CreateLock("c").AcquireAsync();
        await using IDistributedLockHandle custom = await LocksOf(Log.Client, new() { Identity = "mine" }).CreateLock("d").AcquireAsync();
        await using IDistributedLockHandle elsewhere = await Two.CreateLock("e").AcquireAsync();

        string plain = $"{Me} application=Coordination.Recipes.Tests";
        Assert.Equal(
            [plain, FormattableString.Invariant($"{plain} _c_holds=/locks/a%20b@{outer.FencingToken}"), "mine", plain],
            await Task.WhenAll(DataOfAsync(outer), DataOfAsync(inner), DataOfAsync(custom), DataOfAsync(elsewhere)));
        Assert.Equal(Me, (await One.CreateLock("c").InspectAsync()).Holder!.Identity);
    }

    [Fact]
    public async Task A_long_label_and_many_long_names_add_at_most_a_kilobyte()
    {
        using var label = WorkLabel.Enter(static name => new(LockWorkKind.Handler, (string)name), new string('語', 500));
        string[] names = [.. Enumerable.Range(0, 20).Select(static i => new string((char)('a' + i), 100))];
        await using IDistributedCompositeLockHandle all = await One.CreateCompositeLock(names).AcquireAsync();
        await using IDistributedLockHandle inner = await One.CreateLock("inner").AcquireAsync();

        string data = await DataOfAsync(inner);

        Assert.InRange(data[data.LastIndexOf(' ')..].Length, 500, 1024);
        LockContender holder = (await One.CreateLock("inner").InspectAsync()).Holder!;
        Assert.Equal($"/locks/{names[^1]}", HeldLock.Parse(holder.HeldLocks).First().Path.Value);
        Assert.Matches("^語+$", holder.Work!.Name);
    }

    [Theory]
    [InlineData("", "/locks")]
    [InlineData("/shop", "/shop")]
    [InlineData("/shop", "/shop/locks/accounts")]
    public async Task Nested_locks_leave_the_rest_of_a_tight_quota_to_other_clients_and_other_writes(string chroot, string limited)
    {
        await using EmbeddedServer server = await StartEnforcingAsync();
        await using CoordinationClient first = FrozenTime.CreateClient(server.ConnectionString + chroot);
        await using CoordinationClient second = FrozenTime.CreateClient(server.ConnectionString + chroot);
        await SetQuotaAsync(server, limited, (4 * PlainBytes) + 5);
        using var label = WorkLabel.Enter(static name => new(LockWorkKind.Handler, (string)name), "POST /pay");

        await using IDistributedLockHandle outer = await LocksOf(first).CreateLock("accounts/1").AcquireAsync();
        await using IDistributedLockHandle inner = await LocksOf(first).CreateLock("accounts/2").AcquireAsync();
        await using IDistributedLockHandle other = await LocksOf(second).CreateLock("accounts/3").AcquireAsync();

        await first.CreateAsync("/locks/accounts/data", new byte[PlainBytes]);
        Assert.Equal(2, Messages(3018).Length);
    }

    [Fact]
    public async Task A_holder_does_not_restore_removed_notes_after_a_release_request()
    {
        await using EmbeddedServer server = await StartEnforcingAsync();
        await using CoordinationClient client = FrozenTime.CreateClient(server.ConnectionString);
        await SetQuotaAsync(server, "/locks", (3 * PlainBytes) + 15);
        await using IDistributedLockHandle outer = await LocksOf(client).CreateLock("a").AcquireAsync();
        await using IDistributedLockHandle inner = await LocksOf(client).CreateLock("b").AcquireAsync();
        CancellationToken requested = inner.ReleaseRequestedToken;

        ZnodeStat signaled = await client.SetAsync(inner.HolderPath!.Value, ReleaseRequest.Signal);

        Znode restored = await client.Observe(inner.HolderPath.Value).Select(static view => view.Current!)
            .FirstAsync(znode => znode.Stat.Version > signaled.Version).ToTask().WaitAsync(Hang.Limit);
        Assert.Equal((true, PlainBytes), (requested.IsCancellationRequested, restored.Data.Length));
    }

    [Fact]
    public async Task The_check_of_the_quota_fits_the_smallest_request_limit_of_a_server()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync(new() { Configure = static options => options.MaxRequestSize = 1024 });
        await using CoordinationClient client = FrozenTime.CreateClient(server.ConnectionString + "/apps/orders");
        IDistributedLockProvider locks = LocksOf(client, new() { Policy = HoldPolicy.Standard });

        await using IDistributedLockHandle outer = await locks.CreateLock("accounts/1").AcquireAsync();
        await using IDistributedLockHandle inner = await locks.CreateLock("accounts/2").AcquireAsync();

        Assert.True(await outer.ConfirmAsync());
    }

    [Fact]
    public async Task A_quota_with_free_space_keeps_the_notes_and_is_asked_once()
    {
        await using EmbeddedServer server = await StartEnforcingAsync();
        await using CoordinationClient client = FrozenTime.CreateClient(server.ConnectionString);
        await SetQuotaAsync(server, "/locks", 4096);
        using var label = WorkLabel.Enter(static name => new(LockWorkKind.Handler, (string)name), "POST /pay");

        await using IDistributedLockHandle first = await HoldElsewhereAsync(LocksOf(client), "a");
        await client.CreateAsync("/locks/data", new byte[3800]);
        await using IDistributedLockHandle second = await HoldElsewhereAsync(LocksOf(client), "b");

        Assert.Equal(["a", "b", "data"], (await client.GetChildrenAsync("/locks")).Names.Order(StringComparer.Ordinal));
        foreach (string name in (string[])["a", "b"])
            Assert.Equal("POST /pay", (await LocksOf(client).CreateLock(name).InspectAsync()).Holder!.Work!.Name);
        Assert.Empty(Messages(3018));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(10)]
    [InlineData(200)]
    public async Task A_quota_that_fits_only_plain_znodes_grants_all_their_locks(int count)
    {
        await using EmbeddedServer server = await StartEnforcingAsync();
        await using CoordinationClient client = FrozenTime.CreateClient(server.ConnectionString);
        await SetQuotaAsync(server, "/locks", (count * PlainBytes) + 5);
        IDistributedLockProvider locks = LocksOf(client);
        using var label = WorkLabel.Enter(static name => new(LockWorkKind.Handler, (string)name), "POST /pay");

        // In the largest quota, the notes of the first locks fit, and take the space of the later ones.
        await using IDistributedCompositeLockHandle nested = await locks.CreateCompositeLock("a", "b").AcquireAsync();
        List<IDistributedLockHandle> others = [];
        for (int i = 2; i < count; i++)
            others.Add(await HoldElsewhereAsync(locks, FormattableString.Invariant($"{i}")));

        CoordinationException full = await Assert.ThrowsAsync<CoordinationException>(() => HoldElsewhereAsync(locks, "c"));
        Assert.Equal(ErrorCode.QuotaExceeded, full.Code);
        Assert.Single(Messages(3018));
        Assert.All([await nested.ConfirmAsync(), .. await Task.WhenAll(others.Select(static one => one.ConfirmAsync().AsTask()))], Assert.True);
    }

    [Theory]
    [InlineData("web/1 _c_handler=GET%20/a;holds=/a@1", "web/1")]
    [InlineData("__REVOKE__ web/1 _c_holds=/a@1;_c_3f25", "__REVOKE__ web/1 _c_3f25")]
    [InlineData("web/1 _c_request=GET;timeout=5;holds=/a@1", "web/1 _c_request=GET;timeout=5")]
    [InlineData("my holds=/a@1", "my holds=/a@1")]
    public void Removing_the_notes_keeps_the_rest(string data, string plain) => Assert.Equal(plain, WaitNotes.RemoveFrom(data));

    [Fact]
    public async Task A_size_limit_that_has_no_room_for_the_names_still_grants_the_lock()
    {
        await using CoordinationClient client = FrozenTime.CreateClient(Log.Server.ConnectionString, static options => options.MaxRequestSize = 1024);

        await NestAsync(LocksOf(client), string.Join('/', Enumerable.Repeat(new string('a', 99), 6)), string.Join('/', Enumerable.Repeat(new string('b', 99), 4)), Short);

        Assert.Single(Messages(3018));
    }

    [Theory]
    [InlineData("web/1 holds=/a@1")]
    [InlineData("web/1 _c_holds=a@1,/a@,/a@-1,/a@1@2,/a%00@3,,")]
    [InlineData("web/1 _c_request=GET%20/holds;timeout=5")]
    public void Other_data_names_no_lock(string data) => Assert.Empty(HeldLock.Parse(HeldLock.ListIn(data)));

    private static ValueTask<EmbeddedServer> StartEnforcingAsync() =>
        FrozenTime.StartServerAsync(new() { Configure = static options => options.EnforceQuota = true });

    /// <summary>Sets a hard limit on a path that does not exist yet.</summary>
    private static async Task SetQuotaAsync(EmbeddedServer server, string path, int bytes)
    {
        await using CoordinationClient admin = FrozenTime.CreateClient(server.ConnectionString);
        await admin.CreateOrSetAsync($"/zookeeper/quota{path}/zookeeper_limits", FormattableString.Invariant($"count=-1,bytes=-1=;byteHardLimit={bytes}"));
        await admin.CreateOrSetAsync($"/zookeeper/quota{path}/zookeeper_stats", "count=0,bytes=0");
    }

    private async Task<string> DataOfAsync(IDistributedLockHandle handle) => (await Log.Other.TryGetAsync(handle.HolderPath!.Value))!.ReadText();
}
