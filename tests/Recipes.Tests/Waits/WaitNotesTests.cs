using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using static System.FormattableString;

namespace Coordination.Recipes.Tests;

/// <summary>What a contender's data says about its caller's other locks, and that this never costs a lock.</summary>
public sealed class WaitNotesTests : LockCallers
{
    private const string Endpoint = " _c_handler=POST%20/pay";

    private static string Plain => $"{Me} application=Coordination.Recipes.Tests";

    private static int LabeledBytes => Plain.Length + Endpoint.Length;

    [Fact]
    public async Task Only_a_waiter_inside_other_locks_names_them_and_a_custom_identity_names_none()
    {
        await QueueAsync("busy", "holder");
        await using IDistributedLockHandle outer = await One.CreateLock("a b").AcquireAsync();
        Task custom = RequestAsync(LocksOf(Log.Client, new() { Identity = "mine" }), "busy");
        await UntilQueuedAsync("busy", 2);
        Task elsewhere = RequestAsync(Two, "busy");
        await UntilQueuedAsync("busy", 3);
        Task nested = RequestAsync(One, "busy");

        await UntilNotedAsync("busy");

        IReadOnlyList<LockContender> waiters = [.. (await Two.CreateLock("busy").InspectAsync()).Waiters];
        Assert.Equal(
            ["mine", Plain, Invariant($"{Plain} _c_holds=/locks/a%20b@{outer.FencingToken}")],
            await Task.WhenAll(waiters.Select(waiter => DataOfAsync(waiter.Path))));
        Assert.Equal(Me, waiters[^1].Identity);
        Assert.False(custom.IsCompleted || elsewhere.IsCompleted || nested.IsCompleted);
    }

    [Fact]
    public async Task Free_locks_and_a_zero_timeout_inside_another_lock_write_no_note()
    {
        await QueueAsync("busy", "holder");
        using WorkLabel label = EnterHandler();
        await using IDistributedLockHandle outer = await One.CreateLock("a").AcquireAsync();

        await using IDistributedLockHandle inner = await One.CreateLock("b").AcquireAsync();
        await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => One.CreateReaderWriterLock("c").AcquireReadLockAsync().AsTask()));
        Assert.Null(await One.CreateLock("busy").TryAcquireAsync());

        await Log.Client.ExistsAsync("/");
        Assert.DoesNotContain(OpCode.SetData, Log.Requests);
        Assert.Equal(Plain + Endpoint, await DataOfAsync(inner.HolderPath!.Value));
    }

    [Fact]
    public async Task Readers_that_share_a_listing_name_their_locks_once_they_have_waited()
    {
        const int Readers = 70;
        await using IDistributedWriteLockHandle writer = await Two.CreateReaderWriterLock("c").AcquireWriteLockAsync();
        await using IDistributedLockHandle outer = await One.CreateLock("a").AcquireAsync();
        Task[] readers = [.. Enumerable.Range(0, Readers).Select(_ => One.CreateReaderWriterLock("c").AcquireReadLockAsync().AsTask())];
        await Clock.WaitForTimerAsync(FiveSeconds, Readers);

        Clock.Advance(TimeSpan.FromSeconds(1));

        await UntilNotedAsync("c", Readers);
        Assert.DoesNotContain(readers, static reader => reader.IsCompleted);
    }

    [Fact]
    public async Task Most_waiters_of_a_flood_name_their_locks_only_after_five_seconds()
    {
        const int Callers = 300;
        const int Postponed = 200;
        await QueueAsync("busy", "holder");
        await using IDistributedLockHandle outer = await One.CreateLock("a").AcquireAsync();
        Log.Proxy.BlackHole(FrameDirection.ToClient);
        Task[] flood = [.. Enumerable.Range(0, Callers).Select(_ => RequestAsync(One, "busy"))];
        await UntilQueuedAsync("busy", Callers + 1);

        Log.Proxy.Heal();
        await Clock.WaitForTimerAsync(FiveSeconds, Callers);
        await Log.Client.ExistsAsync("/");
        Assert.InRange(Log.Requests.Count(static type => type == OpCode.SetData), 1, Callers - Postponed);

        // Each caller has a timer for the report of a long wait, and each postponed note has another.
        await Clock.AdvanceToTimerAsync(FiveSeconds, Callers + Postponed);
        await UntilNotedAsync("busy", Postponed);
        Assert.DoesNotContain(flood, static call => call.IsCompleted);
    }

    [Fact]
    public async Task A_waiter_that_joins_a_long_queue_alone_names_its_locks_at_once()
    {
        await QueueAsync("busy", "holder");
        Task[] crowd = [.. Enumerable.Range(0, 300).Select(_ => HoldElsewhereAsync(One, "busy"))];
        await Clock.WaitForTimerAsync(FiveSeconds, crowd.Length);

        Task nested = NestAsync(One, "a", "busy", timeout: null);

        await UntilNotedAsync("busy");
        Assert.False(nested.IsCompleted);
    }

    [Fact]
    public async Task A_long_label_and_many_long_names_add_at_most_a_kilobyte()
    {
        await QueueAsync("inner", "holder");
        using var label = WorkLabel.Enter(static name => new(LockWorkKind.Handler, (string)name), new string('語', 500));
        string[] names = [.. Enumerable.Range(0, 20).Select(static i => new string((char)('a' + i), 100))];
        await using IDistributedCompositeLockHandle all = await One.CreateCompositeLock(names).AcquireAsync();
        Task call = RequestAsync(One, "inner");

        await UntilNotedAsync("inner");

        LockContender waiter = (await One.CreateLock("inner").InspectAsync()).Waiters.Single();
        string data = await DataOfAsync(waiter.Path);
        Assert.InRange(data[data.LastIndexOf(' ')..].Length, 500, 1024);
        Assert.Equal($"/locks/{names[^1]}", HeldLock.Parse(waiter.HeldLocks).First().Path.Value);
        Assert.Matches("^語+$", waiter.Work!.Name);
        Assert.False(call.IsCompleted);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Nested_locks_are_all_granted_under_a_quota_that_fits_their_endpoints(bool sharesInner)
    {
        const int Callers = 500;
        await using EmbeddedServer server = await StartEnforcingAsync();
        await using CoordinationClient client = FrozenTime.CreateClient(server.ConnectionString);
        await SetQuotaAsync(client, 2 * Callers * LabeledBytes);
        IDistributedLockProvider locks = LocksOf(client);
        using WorkLabel label = EnterHandler();
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        // The notes of each wave's waiters are stored when the next wave arrives.
        List<Task> calls = [];
        foreach (int[] wave in Enumerable.Range(0, Callers).Chunk(100))
        {
            calls.AddRange(wave.Select(WorkAsync));
            await RecipeFixture.UntilAsync(
                async () => calls.Exists(static call => call.IsFaulted) || (await client.GetEphemeralsAsync()).Count == 2 * calls.Count, "all have queued");
        }

        release.SetResult();
        await Task.WhenAll(calls).WaitAsync(Hang.Limit);

        async Task WorkAsync(int caller)
        {
            await using IDistributedLockHandle outer = await locks.CreateLock(Invariant($"outer/{caller}")).AcquireAsync();
            await using IDistributedLockHandle inner = await locks.CreateLock(Invariant($"inner/{(sharesInner ? 0 : caller)}")).AcquireAsync();
            Assert.Equal("POST /pay", (await locks.CreateLock(Invariant($"outer/{caller}")).InspectAsync()).Holder!.Work?.Name);
            await release.Task;
        }
    }

    [Fact]
    public async Task A_note_gives_way_to_a_lock_and_returns_so_that_the_deadlock_is_named()
    {
        await using EmbeddedServer server = await StartEnforcingAsync();
        await using CoordinationClient client = FrozenTime.CreateClient(server.ConnectionString);
        await SetQuotaAsync(client, 5 * Plain.Length);
        IDistributedLockProvider locks = LocksOf(client);
        var proceed = new TaskCompletionSource();
        Task[] calls = [NestAsync(locks, "a", "b", timeout: null, proceed.Task), NestAsync(locks, "b", "a", timeout: null, proceed.Task)];
        await RecipeFixture.UntilAsync(async () => (await client.GetEphemeralsAsync()).Count == 2, "both hold a lock");
        proceed.SetResult();
        await Task.WhenAll(UntilNotedAsync(client, "a", 1), UntilNotedAsync(client, "b", 1));

        await using IDistributedLockHandle fifth = await HoldElsewhereAsync(locks, "c");

        CoordinationException full = await Assert.ThrowsAsync<CoordinationException>(() => HoldElsewhereAsync(locks, "d").WaitAsync(Hang.Limit));
        Assert.Equal(ErrorCode.QuotaExceeded, full.Code);
        DateTimeOffset end = Clock.GetUtcNow() + TimeSpan.FromSeconds(30);
        await Clock.AdvanceUntilAsync(FiveSeconds, () => Clock.GetUtcNow() > end, "the quota has refused the notes again");
        await fifth.DisposeAsync();
        await Clock.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => Warnings.Length > 0, "the deadlock is named");
        Assert.DoesNotContain(calls, static call => call.IsCompleted);
    }

    [Fact]
    public async Task A_holder_that_has_waited_gives_up_its_note_and_keeps_a_release_request()
    {
        await using EmbeddedServer server = await StartEnforcingAsync();
        await using CoordinationClient client = FrozenTime.CreateClient(server.ConnectionString);
        await SetQuotaAsync(client, (3 * Plain.Length) + ReleaseSignal.Bytes.Length + 1);
        IDistributedLockProvider locks = LocksOf(client);
        IDistributedLockHandle earlier = await HoldElsewhereAsync(LocksOf(client, new() { Identity = "x" }), "b");
        await using IDistributedLockHandle outer = await locks.CreateLock("a").AcquireAsync();
        Task<IDistributedLockHandle> waiting = locks.CreateLock("b").AcquireAsync().AsTask();
        await UntilNotedAsync(client, "b", 1);
        await earlier.DisposeAsync();
        await using IDistributedLockHandle inner = await waiting.WaitAsync(Hang.Limit);
        await ReleaseRequest.SendAsync(client, inner.HolderPath!.Value, keepsData: true, CancellationToken.None);

        await using IDistributedLockHandle third = await HoldElsewhereAsync(locks, "c");

        Assert.Equal($"__REVOKE__ {Plain}", (await client.TryGetAsync(inner.HolderPath.Value))!.ReadText());
        await RecipeFixture.UntilCancelledAsync(inner.ReleaseRequestedToken);
        await client.Observe(inner.HolderPath.Value).FirstAsync(static view => view.Current!.ReadText() == Plain).ToTask().WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_note_does_not_overwrite_a_release_request()
    {
        Znode holder = await QueueAsync("b", "holder");
        await using IDistributedLockHandle outer = await One.CreateLock("a").AcquireAsync();
        Task<IDistributedLockHandle> waiting = await RewriteBeforeReplyAsync(
            "b", static _ => "__REVOKE__", losesReply: false, () => One.CreateLock("b").AcquireAsync().AsTask());
        await Clock.WaitForTimerAsync(FiveSeconds);

        await Log.Other.DeleteAsync(holder.Path);

        await using IDistributedLockHandle inner = await waiting.WaitAsync(Hang.Limit);
        await RecipeFixture.UntilCancelledAsync(inner.ReleaseRequestedToken);
    }

    [Theory]
    [InlineData(Endpoint + ";")]
    [InlineData("nothing")]
    public async Task A_contender_without_a_UUID_is_found_after_a_lost_reply_although_its_notes_have_changed(string removed)
    {
        IDistributedLockProvider locks = LocksOf(Log.Client, new() { Naming = ContenderNaming.Medallion });
        await Log.Other.CreateAsync("/locks/b", options: new() { CreateParents = true });
        using WorkLabel label = EnterHandler();

        Task<IDistributedLockHandle> call = await RewriteBeforeReplyAsync(
            "b", data => data.Replace(removed, " ", StringComparison.Ordinal), losesReply: true, () => HoldElsewhereAsync(locks, "b"));

        await RecipeFixture.UntilAsync(
            async () => call.IsCompleted || (await RecipeFixture.ChildrenAsync(Log.Other, "/locks/b")).Count > 1, "the create has ended");
        Assert.Single(await RecipeFixture.ChildrenAsync(Log.Other, "/locks/b"));
        await (await call).DisposeAsync();
        await UntilQueuedAsync("b", 0);
    }

    [Fact]
    public async Task A_note_above_the_size_limit_costs_neither_its_lock_nor_a_later_report()
    {
        await using CoordinationClient client = FrozenTime.CreateClient(Log.Server.ConnectionString, static options => options.MaxRequestSize = 1024);
        IDistributedLockProvider locks = LocksOf(client);
        string awaited = string.Join('/', Enumerable.Repeat(new string('b', 99), 4));
        Znode holder = await QueueAsync(awaited, "holder");
        Task call = NestAsync(locks, string.Join('/', Enumerable.Repeat(new string('a', 99), 6)), awaited, timeout: null);
        await Clock.WaitForTimerAsync(FiveSeconds);
        await Log.Other.DeleteAsync(holder.Path);
        await call.WaitAsync(Hang.Limit);

        Task[] ring = await StartRingAsync(Short, (Two, "c"), (locks, "d"));

        Assert.Contains("Possible deadlock", await TimeOutAsync(ring[0], "d"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_downgrade_does_not_copy_the_note_of_the_writers_wait()
    {
        IDistributedWriteLockHandle earlier = await Two.CreateReaderWriterLock("b").AcquireWriteLockAsync();
        await using IDistributedLockHandle outer = await One.CreateLock("a").AcquireAsync();
        Task<IDistributedWriteLockHandle> waiting = One.CreateReaderWriterLock("b").AcquireWriteLockAsync().AsTask();
        await UntilNotedAsync("b");
        await earlier.DisposeAsync();

        await using IDistributedLockHandle reading = await (await waiting.WaitAsync(Hang.Limit)).DowngradeToReadLockAsync();

        Assert.Equal(Plain, await DataOfAsync(reading.HolderPath!.Value));
    }

    [Theory]
    [InlineData("web/1", " _c_holds=/a@1")]
    [InlineData("web/1 _c_3f25", ";holds=/a@1")]
    [InlineData("__REVOKE__ web/1 _c_handler=GET;_c_3f25", ";holds=/a@1")]
    [InlineData("web/1 _c_request=GET;timeout=5", ";holds=/a@1")]
    public void A_note_stays_in_the_last_word_where_earlier_releases_read_it(string data, string note)
    {
        string noted = HeldLock.AddTo(data, "/a@1");

        Assert.Equal((data + note, "/a@1"), (noted, HeldLock.ListIn(noted)));
        Assert.Equal((ContenderIdentity.Read(data), WorkMarker.Read(data)), (ContenderIdentity.Read(noted), WorkMarker.Read(noted)));
        Assert.Equal((data, data), (HeldLock.RemoveFrom(noted), HeldLock.RemoveFrom(data)));
    }

    [Theory]
    [InlineData("web/1 holds=/a@1")]
    [InlineData("web/1 _c_holds=a@1,/a@,/a@-1,/a@1@2,/a%00@3,,")]
    [InlineData("web/1 _c_request=GET%20/holds;timeout=5")]
    public void Other_data_names_no_lock(string data) => Assert.Empty(HeldLock.Parse(HeldLock.ListIn(data)));

    private static Task<IDistributedLockHandle> RequestAsync(IDistributedLockProvider locks, string name) => locks.CreateLock(name).AcquireAsync().AsTask();

    private static WorkLabel EnterHandler() => WorkLabel.Enter(static name => new(LockWorkKind.Handler, (string)name), "POST /pay");

    private static ValueTask<EmbeddedServer> StartEnforcingAsync() =>
        FrozenTime.StartServerAsync(new() { Configure = static options => options.EnforceQuota = true });

    private static async Task SetQuotaAsync(CoordinationClient admin, int bytes)
    {
        await admin.CreateOrSetAsync("/zookeeper/quota/locks/zookeeper_limits", Invariant($"count=-1,bytes=-1=;byteHardLimit={bytes}"));
        await admin.CreateOrSetAsync("/zookeeper/quota/locks/zookeeper_stats", "count=0,bytes=0");
    }

    /// <summary>Starts a call, and changes its znode before its client learns of it.</summary>
    private async Task<Task<IDistributedLockHandle>> RewriteBeforeReplyAsync(
        string name, Func<string, string> change, bool losesReply, Func<Task<IDistributedLockHandle>> start)
    {
        IReadOnlyList<string> before = await RecipeFixture.ChildrenAsync(Log.Other, $"/locks/{name}");
        Log.Proxy.BlackHole(FrameDirection.ToClient);
        Task<IDistributedLockHandle> call = start();
        await UntilQueuedAsync(name, before.Count + 1);

        ZnodePath created = $"/locks/{name}/{(await RecipeFixture.ChildrenAsync(Log.Other, $"/locks/{name}")).Except(before).Single()}";
        await Log.Other.SetAsync(created, Encoding.UTF8.GetBytes(change(await DataOfAsync(created))));
        if (losesReply)
            Log.Proxy.CutAll();
        Log.Proxy.Heal();
        return call;
    }

    private async Task<string> DataOfAsync(ZnodePath path) => (await Log.Other.TryGetAsync(path))!.ReadText();
}
