using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Locks and elections wait for the earlier contenders of every known naming.</summary>
public sealed class MixedNamingTests : LockCallers
{
    private const string Curator = "_c_5b1f0c3e-8f0a-4a55-9a44-0d6f1c2b3a4e-";
    private const string Kazoo = "0123456789abcdef0123456789abcdef";

    private static readonly string[] Exclusive =
        [Curator + "lock-", Curator + "__WRIT__", Kazoo + "__lock__", Kazoo + "lock-", "lock-", "write-", "x-72057594037927936-", "x--5-"];

    private static readonly string[] Shared = [Curator + "__READ__", Kazoo + "__rlock__", "read-"];

    [Theory]
    [MemberData(nameof(HolderRecordTests.Namings), MemberType = typeof(HolderRecordTests))]
    public async Task A_mutex_or_writer_waits_for_every_earlier_contender_and_a_reader_for_every_exclusive_one(ContenderNaming naming)
    {
        IDistributedLockProvider locks = LocksOf(Log.Client, new() { Naming = naming });

        await Task.WhenAll(Exclusive.Concat(Shared).Select(async earlier =>
        {
            string name = "for " + earlier;
            Znode contender = await EnterAsync($"/locks/{name}/{earlier}");
            Assert.Equal((earlier, Shared.Contains(earlier) ? "reader" : ""), (earlier, await AdmittedAsync(locks, name)));

            await Log.Other.DeleteAsync(contender.Path);
            Assert.Equal("mutex writer reader", await AdmittedAsync(locks, name));
        }));
    }

    [Fact]
    public async Task A_mutex_waits_for_a_writer_through_its_downgrade_and_not_for_a_later_contender()
    {
        IDistributedWriteLockHandle writer = await Two.CreateReaderWriterLock("a").AcquireWriteLockAsync();
        Task<IDistributedLockHandle> mutex = HoldElsewhereAsync(One, "a");
        await UntilWatchedAsync(mutex, writer.HolderPath!.Value);
        await EnterAsync($"/locks/a/{Kazoo}__lock__");

        IDistributedLockHandle reader = await writer.DowngradeToReadLockAsync();
        await UntilWatchedAsync(mutex, reader.HolderPath!.Value);
        await reader.DisposeAsync();

        await (await mutex.WaitAsync(Hang.Limit)).DisposeAsync();
    }

    [Theory]
    [InlineData("__WRIT__", false)]
    [InlineData("__lock__", false)]
    [InlineData("lock-", true)]
    public void A_cached_listing_drops_a_deleted_blocker_of_a_mutex_unless_it_may_have_downgraded(string blocker, bool isDropped)
    {
        QueueRules rules = QueueRules.Mutex();
        var queue = new QueueSnapshot([$"{Curator}{blocker}0000000001", $"{Curator}lock-0000000002"], rules);

        SharedListing listing = SharedListing.TryCreate(queue, rules.Kinds[0], rules.DowngradeBlocks(rules.Kinds[0]), stamp: 1)!;

        Assert.Equal(isDropped, listing.TryRemove(0));
    }

    [Fact]
    public async Task Persistent_znodes_and_participants_of_an_election_do_not_block_a_lock()
    {
        // kazoo can use persistent znodes as contenders, and those count if they have the lock's own naming.
        foreach (string lookalike in Exclusive.Concat(Shared).Except([Kazoo + "lock-"]))
            await Log.Other.CreateAsync($"/locks/a/{lookalike}", default, new() { Kind = CreateKind.PersistentSequential, CreateParents = true });
        await EnterAsync($"/locks/a/{Curator}latch-");

        Assert.Equal("mutex writer reader", await AdmittedAsync(One, "a"));
    }

    [Fact]
    public async Task A_nested_lock_that_ends_like_a_reader_costs_a_free_lock_no_request()
    {
        await using IDistributedLockHandle nested = await HoldElsewhereAsync(Two, "forum/thread-0000000000");
        IDistributedLock forum = Log.Client.CreateLock("/locks/forum");

        await (await forum.AcquireAsync()).DisposeAsync();

        Assert.Equal([OpCode.Create2, OpCode.Delete], Log.Requests);
    }

    [Theory]
    [InlineData(ElectionLayout.Latch, Curator + "lock-")]
    [InlineData(ElectionLayout.Latch, Kazoo + "__lock__")]
    [InlineData(ElectionLayout.Selector, Curator + "latch-")]
    [InlineData(ElectionLayout.Selector, Kazoo + "__lock__")]
    public async Task An_election_waits_for_an_earlier_participant_and_not_for_a_reader_or_writer(ElectionLayout layout, string earlier)
    {
        Znode leader = await EnterAsync($"/election/{earlier}");
        foreach (string contender in (string[])[Curator + "__WRIT__", Curator + "__READ__", Kazoo + "__rlock__", "write-"])
            await EnterAsync($"/election/{contender}");
        await using ILeaderLatch latch = Log.Client.CreateLeaderLatch("/election", new LeaderLatchOptions { Layout = layout });

        Task<LeaderTerm> leading = latch.WaitForLeadershipAsync().AsTask();

        await UntilWatchedAsync(leading, leader.Path);
        Assert.Equal(leader.Path, Assert.Single(await latch.GetParticipantsAsync(), static participant => participant.IsLeader).Path);
        await Log.Other.DeleteAsync(leader.Path);
        await (await leading.WaitAsync(Hang.Limit)).DisposeAsync();
    }

    [Theory]
    [InlineData(RecipeKind.ReaderWriterLock, Curator + "__WRIT__", Curator + "lock-")]
    [InlineData(RecipeKind.ReaderWriterLock, "write-", Curator + "__READ__")]
    [InlineData(RecipeKind.Mutex, "x-72057594037927936-", Curator + "lock-")]
    [InlineData(RecipeKind.Election, Curator + "lock-", Curator + "latch-")]
    public async Task A_scan_shows_a_contender_that_waits_for_another_naming_as_a_waiter(RecipeKind kind, string earlier, string later)
    {
        Znode holder = await EnterAsync($"/p/{earlier}");
        Znode waiter = await EnterAsync($"/p/{later}");

        RecipeReport report = await RecipeInspector.ScanAsync(Log.Other, "/");

        LockDescription queue = Assert.Single(report.Locks.Concat(report.Elections));
        Assert.Equal(kind, queue.Kind);
        Assert.Equal([(holder.Path, true), (waiter.Path, false)], queue.Contenders.Select(static contender => (contender.Path, contender.IsHolder)));
    }

    [Fact]
    public async Task A_writer_that_requests_the_mutex_of_the_same_name_is_named_as_a_deadlock()
    {
        await using IDistributedLockHandle writer = await One.CreateReaderWriterLock("a").AcquireWriteLockAsync();

        string message = await TimeOutAsync(One.CreateLock("a").AcquireAsync(Short).AsTask(), "a");

        Assert.Contains("holds /locks/a and waits for it again", message, StringComparison.Ordinal);
        Assert.Empty(Messages(3003));
    }

    /// <summary>Returns the kinds of lock that can be acquired at once, trying one at a time.</summary>
    private static async Task<string> AdmittedAsync(IDistributedLockProvider locks, string name)
    {
        List<string> admitted = [];
        await NoteAsync("mutex", await locks.CreateLock(name).TryAcquireAsync());
        await NoteAsync("writer", await locks.CreateReaderWriterLock(name).TryAcquireWriteLockAsync());
        await NoteAsync("reader", await locks.CreateReaderWriterLock(name).TryAcquireReadLockAsync());
        return string.Join(' ', admitted);

        async Task NoteAsync(string kind, IDistributedLockHandle? handle)
        {
            if (handle is null)
                return;
            admitted.Add(kind);
            await handle.DisposeAsync();
        }
    }

    private Task<Znode> EnterAsync(string path) =>
        Log.Other.CreateAsync(path, default, new() { Kind = CreateKind.EphemeralSequential, CreateParents = true }).AsTask();

    private async Task UntilWatchedAsync(Task waiter, ZnodePath blocker)
    {
        await RecipeFixture.UntilAsync(() => waiter.IsCompleted || Log.Watches.Contains(blocker.Value), "the waiter watches its blocker");
        Assert.False(waiter.IsCompleted);
    }
}
