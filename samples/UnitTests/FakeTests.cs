using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using NSubstitute;
using NSubstitute.Extensions;

namespace Samples.UnitTests;

/// <summary>Shows how to fake each interface with NSubstitute. These tests need no server.</summary>
public sealed class FakeTests
{
    [Fact]
    public async Task Client_can_be_faked()
    {
        var client = Substitute.For<ICoordinationClient>();
        client.TryGetAsync("/prices/tea").Returns(new Znode("/prices/tea", "250"u8.ToArray(), default));
        client.SetAsync("/prices/tea", Arg.Any<ReadOnlyMemory<byte>>())
            .Returns<ZnodeStat>(static _ => throw new OutcomeUnknownException("The reply was lost."));

        Assert.Equal("250"u8.ToArray(), (await client.TryGetAsync("/prices/tea"))!.Data.ToArray());
        Assert.Null(await client.TryGetAsync("/prices/coffee"));
        await Assert.ThrowsAsync<OutcomeUnknownException>(async () => await client.SetAsync("/prices/tea", "300"u8.ToArray()));
    }

    [Fact]
    public async Task Transaction_can_be_faked()
    {
        var transaction = Substitute.For<IZnodeTransaction>();
        transaction.ReturnsForAll(transaction);
        transaction.TryCommitAsync().Returns(new TransactionOutcome(Committed: false, []));
        var client = Substitute.For<ICoordinationClient>();
        client.BeginTransaction().Returns(transaction);

        Assert.False((await client.BeginTransaction().Check("/orders/7", version: 3).Delete("/orders/7").TryCommitAsync()).Committed);
        transaction.Received().Delete("/orders/7");
    }

    [Fact]
    public async Task Locks_and_semaphores_can_be_faked()
    {
        var locks = Substitute.For<IDistributedLockProvider>();
        var handle = Substitute.For<IDistributedWriteLockHandle>();
        handle.FencingToken.Returns(7);
        locks.CreateLock("account").AcquireAsync().Returns(handle);
        locks.CreateReaderWriterLock("prices").AcquireWriteLockAsync().Returns(handle);
        locks.CreateSemaphore("printers", 2).TryAcquireAsync().Returns((IDistributedSemaphoreHandle?)null);
        locks.CreateSemaphore("printers", 2).AcquireAsync(count: 2).Returns(Substitute.For<IDistributedSemaphoreLeases>());

        // NSubstitute compares lists by reference, so ("a", "b") would match no call.
        locks.CreateCompositeLock(Arg.Is<IReadOnlyList<string>>(static names => names.Contains("a"))).AcquireAsync()
            .Returns<IDistributedCompositeLockHandle>(static _ => throw new TimeoutException());

        await using IDistributedLockHandle account = await locks.CreateLock("account").AcquireAsync();
        await using IDistributedWriteLockHandle prices = await locks.CreateReaderWriterLock("prices").AcquireWriteLockAsync();
        Assert.Equal((7, 7), (account.FencingToken, prices.FencingToken));
        Assert.Null(await locks.CreateSemaphore("printers", 2).TryAcquireAsync());
        await Assert.ThrowsAsync<TimeoutException>(async () => await locks.CreateCompositeLock("a", "b").AcquireAsync());
    }

    [Fact]
    public async Task Loss_of_leadership_can_be_faked()
    {
        using var lost = new CancellationTokenSource();
        var term = Substitute.For<LeaderTerm>();
        term.HandleLostToken.Returns(lost.Token);
        var latch = Substitute.For<ILeaderLatch>();
        latch.WaitForLeadershipAsync().Returns(term);
        var elections = Substitute.For<IElectionProvider>();
        elections.CreateLeaderLatch("invoices").Returns(latch);

        await using LeaderTerm mine = await elections.CreateLeaderLatch("invoices").WaitForLeadershipAsync();
        await lost.CancelAsync();
        Assert.True(mine.HandleLostToken.IsCancellationRequested);
    }

    [Fact]
    public async Task Barriers_can_be_faked()
    {
        var barriers = Substitute.For<IBarrierProvider>();
        barriers.CreateBarrier("migration").When(static async barrier => await barrier.WaitAsync())
            .Do(static _ => throw new TimeoutException());
        barriers.CreateDoubleBarrier("load-test", 5).EnterAsync().Returns(Substitute.For<IBarrierStay>());

        await Assert.ThrowsAsync<TimeoutException>(async () => await barriers.CreateBarrier("migration").WaitAsync());
        await using IBarrierStay stay = await barriers.CreateDoubleBarrier("load-test", 5).EnterAsync();
        await stay.LeaveAsync();
    }

    [Fact]
    public async Task Groups_persistent_nodes_and_partitions_can_be_faked()
    {
        var groups = Substitute.For<IGroupProvider>();
        groups.CreateGroup("workers").GetMembersAsync().Returns([new GroupMember("red", default, JoinedBy: 1)]);
        groups.CreateGroup("workers").Join("green").Returns(Substitute.For<IPersistentNode>());
        groups.CreatePartitioner("mail", Arg.Any<IEnumerable<string>>()).RunAsync(default!, default)
            .ReturnsForAnyArgs(static call =>
                call.Arg<Func<Partition, CancellationToken, Task>>()(new("a-h", Substitute.For<IFenced>()), default));

        Assert.Equal("red", Assert.Single(await groups.CreateGroup("workers").GetMembersAsync()).Id);
        await using IPersistentNode me = groups.CreateGroup("workers").Join("green");
        List<string> worked = [];
        await groups.CreatePartitioner("mail", ["a-h"]).RunAsync(
            (partition, _) =>
            {
                worked.Add(partition.Name);
                return Task.CompletedTask;
            },
            CancellationToken.None);
        Assert.Equal(["a-h"], worked);
    }

    [Fact]
    public async Task Shared_values_and_counters_can_be_faked()
    {
        var values = Substitute.For<ISharedValueProvider>();
        values.CreateText("motto").Current.Returns(new Versioned<string>("onward", Version: 1, Revision: 5));
        values.CreateCounter("orders").AddAsync(1).Returns(new CounterResult(CounterOutcome.Unknown, 0, 0));

        Assert.Equal("onward", values.CreateText("motto").Current.Value);
        Assert.False((await values.CreateCounter("orders").AddAsync(1)).IsApplied);
    }

    [Fact]
    public async Task Queues_and_job_leases_can_be_faked()
    {
        var item = Substitute.For<IQueueItem>();
        item.Data.Returns("parcel"u8.ToArray());
        var queues = Substitute.For<IQueueProvider>();
        queues.CreateQueue("parcels").TakeAsync().Returns(new[] { item }.ToAsyncEnumerable());
        var jobs = Substitute.For<IJobLeaseProvider>();
        jobs.CreateJobLease("nightly").TryBeginAsync().Returns((IJobRun?)null);

        await foreach (IQueueItem parcel in queues.CreateQueue("parcels").TakeAsync())
            await parcel.CompleteAsync();
        await item.Received(1).CompleteAsync();
        Assert.Null(await jobs.CreateJobLease("nightly").TryBeginAsync());
    }

    [Fact]
    public void Cache_can_be_faked()
    {
        var cache = Substitute.For<IZnodeCache>();
        cache.Current.Returns(new ZnodeCacheView("/prices", [new Znode("/prices/tea", "250"u8.ToArray(), default)]));

        Assert.Equal("/prices/tea", Assert.Single(cache.Current.Znodes).Key);
    }

    [Fact]
    public async Task Service_discovery_can_be_faked()
    {
        var instance = new ServiceInstance { Name = "stock", Id = "1", Address = "10.0.0.7", Port = 80 };
        var directory = Substitute.For<IServiceDirectory>();
        directory.CreatePicker("stock").PickAsync().Returns(instance);
        var call = Substitute.For<IServiceCall>();
        directory.CreatePicker("stock").BeginCall().Returns(call);
        var registration = Substitute.For<IServiceRegistration>();
        registration.Instance.Returns(instance);

        using IServicePicker picker = directory.CreatePicker("stock");
        Assert.Equal("http://10.0.0.7/", (await picker.PickAsync()).ToUri()!.ToString());
        picker.BeginCall()!.ReportFailure();
        call.Received().ReportFailure();
        await registration.UpdateAsync(instance with { Enabled = false });
        await registration.Received().UpdateAsync(Arg.Is<ServiceInstance>(static updated => !updated.Enabled));
    }
}
