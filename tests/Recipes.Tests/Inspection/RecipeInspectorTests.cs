using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes.Tests;

public sealed class RecipeInspectorTests() : RecipeContract(new EmbeddedFixture())
{
    private const string Hex = "0123456789abcdef0123456789abcdef";

    private static readonly CreateOptions Ephemeral = new() { Kind = CreateKind.Ephemeral, CreateParents = true };

    [Theory]
    [InlineData(ContenderNaming.Curator)]
    [InlineData(ContenderNaming.Kazoo)]
    [InlineData(ContenderNaming.Medallion)]
    public async Task Scan_reports_the_same_contenders_as_InspectAsync(ContenderNaming naming)
    {
        IDistributedReaderWriterLock first = _one.CreateReaderWriterLock("/a/b", new() { Naming = naming, Identity = "first" });
        IDistributedReaderWriterLock second = _two.CreateReaderWriterLock("/a/b", new() { Naming = naming, Identity = "second" });
        IDistributedLockHandle[] readers = [await first.AcquireReadLockAsync(), await second.AcquireReadLockAsync()];
        Task<IDistributedWriteLockHandle> writer = second.AcquireWriteLockAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, "/a/b", 3);

        LockDescription found = Assert.Single((await RecipeInspector.ScanAsync(_one, "/")).Locks);

        Assert.Equal(("/a/b", RecipeKind.ReaderWriterLock, naming), (found.Path.Value, found.Kind, found.Naming));
        Assert.Equal((await first.InspectAsync()).Contenders, found.Contenders);
        Assert.Equal(readers.Select(static handle => handle.FencingToken), found.Holders.Select(static holder => holder.FencingToken));
        Assert.Equal(("second", _two.Session.Id), found.Waiters.Select(static waiter => (waiter.Identity, waiter.SessionId)).Single());
        foreach (IDistributedLockHandle reader in readers)
            await reader.DisposeAsync();
        await (await writer).DisposeAsync();
    }

    [Fact]
    public async Task Scan_reports_a_semaphore_as_one_lock_and_a_pending_lease_as_a_waiter()
    {
        IDistributedSemaphore semaphore = _one.CreateSemaphore("/pool", maxCount: 2);
        IDistributedSemaphoreLeases held = await semaphore.AcquireAsync(count: 2);
        Task<IDistributedSemaphoreHandle>[] waiting = [semaphore.AcquireAsync().AsTask(), semaphore.AcquireAsync().AsTask()];
        await RecipeFixture.UntilAsync(
            async () => (await RecipeInspector.ScanAsync(_two, "/")).Locks is [{ Kind: RecipeKind.Semaphore, Path.Value: "/pool" } found]
                && (await RecipeFixture.ChildrenAsync(_two, "/pool/leases")).Count == 3
                && (found.Holders.Count(), found.Waiters.Count()) == (2, 2),
            "the scan finds two holders and two waiters");

        await held.DisposeAsync();
        IDistributedSemaphoreHandle[] next = await Task.WhenAll(waiting);

        await RecipeFixture.UntilChildrenAsync(_one, "/pool/locks", 0);
        LockDescription after = Assert.Single((await RecipeInspector.ScanAsync(_two, "/pool")).Locks);
        Assert.Equal(next.Select(static lease => lease.HolderPath).Order(), after.Holders.Select(static lease => lease.Path).Order());
    }

    [Fact]
    public async Task Scan_reports_elections_and_services_separately_from_locks()
    {
        await using ILeaderLatch latch = _one.CreateLeaderLatch("/leaders/billing", new() { ParticipantId = "node-1" });
        LeaderTerm term = await latch.WaitForLeadershipAsync();
        await using IServiceRegistration registration =
            _two.RegisterService(new() { Name = "orders", Id = "i1", Address = "h", Port = 80, Enabled = false });
        await RecipeFixture.UntilChildrenAsync(_one, "/services/orders", 1);

        RecipeReport report = await RecipeInspector.ScanAsync(_one, "/");

        Assert.Empty(report.Locks);
        LockContender leader = Assert.Single(Assert.Single(report.Elections).Holders);
        Assert.Equal(("node-1", term.FencingToken), (leader.Identity, leader.FencingToken));
        InstanceDescription instance = Assert.Single(Assert.Single(report.Services).Instances);
        Assert.Equal(("i1", _two.Session.Id, false), (instance.Instance.Id, instance.SessionId, instance.IsAvailable));
        Assert.Empty((await RecipeInspector.ScanAsync(_one, "/", new() { IncludeServices = false })).Services);
    }

    [Fact]
    public async Task Scan_lists_unreadable_znodes_as_skipped_and_still_reports_an_unreadable_lock_holder()
    {
        Acl[] closed = [new(Permissions.Create, "world", "anyone")];
        await _one.CreateAsync("/closed", options: new() { Acl = closed });
        await _one.CreateAsync("/open/lock-0000000001", "secret"u8.ToArray(), Ephemeral);
        await _one.SetAclAsync("/open/lock-0000000001", closed);
        await _one.CreateAsync("/open/lock-0000000002", "waiter"u8.ToArray(), Ephemeral);

        RecipeReport report = await RecipeInspector.ScanAsync(_two, "/");

        Assert.Equal(["/closed", "/open/lock-0000000001"], report.Skipped.Select(static path => path.Value));
        Assert.Equal([("", true), ("waiter", false)], Assert.Single(report.Locks).Contenders.Select(static c => (c.Identity, c.IsHolder)));
    }

    [Theory]
    [InlineData("/p/block-0000000001", 1, "")]
    [InlineData("/p/thread-0000000001", 1, "")]
    [InlineData("/p/lease-0000000001", 1, "")]
    [InlineData("/p/lock-1", 1, "")]
    [InlineData("/p/lock-0000000001", 0, "")]
    [InlineData("/barrier/" + Hex, 1, "")]
    [InlineData("/users/bob/home", 0, """{"name":"bob","address":"Main Street"}""")]
    [InlineData("/services/a/broken", 1, """{"name":"a","registrationTimeUTC":""")]
    public void Znodes_that_only_resemble_a_recipe_are_ignored(string path, long owner, string data)
    {
        RecipeReport report = RecipeInspector.Recognize([new(path, Encoding.UTF8.GetBytes(data), new() { Czxid = 1, EphemeralOwner = owner })]);

        Assert.Equal(0, report.Locks.Count + report.Elections.Count + report.Services.Count);
    }

    [Theory]
    [InlineData("lock-2147483647 lock--2147483648", "H-")]
    [InlineData("__WRIT__0000000001 __READ__0000000001 __READ__0000000002", "HH-")]
    [InlineData("__READ__0000000001 __READ__0000000002 __WRIT__0000000003 __READ__0000000004", "HH--")]
    [InlineData("__lock__0000000001 lock-0000000002", "H-")]
    public void Queue_order_and_holders_are_derived_from_znode_names_alone(string names, string holds)
    {
        ZnodePath[] paths = [.. names.Split(' ').Select(static name => new ZnodePath($"/p/{Hex}{name}"))];

        LockDescription queue = Assert.Single(RecipeInspector.Recognize(paths.Select(static path => new Znode(path, default, default))).Locks);

        Assert.Equal(paths, queue.Contenders.Select(static contender => contender.Path));
        Assert.Equal(holds, string.Concat(queue.Contenders.Select(static contender => contender.IsHolder ? 'H' : '-')));
    }
}
