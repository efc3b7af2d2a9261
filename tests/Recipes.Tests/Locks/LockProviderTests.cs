using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

public sealed class LockProviderTests
{
    [Fact]
    public async Task A_keyed_provider_creates_every_kind_of_lock_with_its_base_path_and_options()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        var services = new ServiceCollection();
        services.AddKeyedCoordination("audit", o => o.ConnectionString = server.ConnectionString)
            .AddLocks("/audit", static o => (o.Naming, o.Identity) = (ContenderNaming.Kazoo, "auditor"));
        await using ServiceProvider provider = services.BuildServiceProvider();
        var locks = provider.GetRequiredKeyedService<IDistributedLockProvider>("audit");

        await using IDistributedWriteLockHandle write = await locks.CreateReaderWriterLock("prices/../eu").AcquireWriteLockAsync();
        await using IDistributedSemaphoreHandle lease = await locks.CreateSemaphore("printers", 2).AcquireAsync();
        await using IDistributedCompositeLockHandle both = await locks.CreateCompositeLock("b", "a").AcquireAsync();
        await using IDistributedCompositeLockHandle shared = await locks.CreateCompositeLockAt("/java/b", "/java/a").AcquireAsync();
        LockQueue queue = await locks.CreateReaderWriterLockAt("/audit/prices/%2E%2E/eu").InspectAsync();

        Assert.Matches("^/audit/prices/%2E%2E/eu/_c_[0-9a-f-]{36}-__lock__[0-9]{10}$", write.HolderPath!.Value.Value);
        Assert.StartsWith("/audit/printers/leases/_c_", lease.HolderPath.Value, StringComparison.Ordinal);
        Assert.Equal(["/audit/b", "/audit/a"], both.Holds.Select(static hold => hold.HolderPath!.Value.Parent.Value));
        Assert.Equal(["/java/b", "/java/a"], shared.Holds.Select(static hold => hold.HolderPath!.Value.Parent.Value));
        Assert.Equal("auditor", queue.Holder!.Identity);
        Assert.Throws<ArgumentOutOfRangeException>(() => locks.CreateSemaphoreAt("/x", 0));
        Assert.Throws<ArgumentException>(() => locks.CreateCompositeLock());
        Assert.Throws<ArgumentException>(() => locks.CreateCompositeLockAt());
    }

    [Theory]
    [InlineData("orders/7/", "/locks/orders/7/%")]
    [InlineData("orders//7", "/locks/orders/%/7")]
    public async Task An_extra_slash_in_a_lock_name_changes_the_lock_path_and_logs_one_warning(string name, string path)
    {
        await using var fixture = new FakeFixture();
        var log = new FakeLogCollector();
        var context = new RecipeContext(fixture.NewClient(), new FakeLogger(log), RecipeMetrics.Shared, TimeProvider.System);
        var locks = new DistributedLockProvider(context, new());
        locks.CreateLock("orders/7");
        Assert.Empty(log.Problems());

        await using IDistributedLockHandle handle = await locks.CreateLock(name).AcquireAsync();
        locks.CreateSemaphore(name + "-other", 2);

        Assert.Equal(path, handle.HolderPath!.Value.Parent.Value);
        Assert.Contains($"maps to {path}, not to /locks/orders/7.", Assert.Single(log.Problems()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task LoseNextReplyAsync_drops_the_reply_to_a_lock_acquisition_under_an_existing_parent()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using EmbeddedLink link = server.OpenLink();
        await using CoordinationClient client = FrozenTime.CreateClient(link.ConnectionString);
        await client.CreateAsync("/locks/orders", default, new() { CreateParents = true });

        Task lost = link.LoseNextReplyAsync();
        await using IDistributedLockHandle handle = await client.CreateLockProvider().CreateLock("orders").AcquireAsync();

        // Check that the acquisition consumed the injected fault. Otherwise this write would lose its reply and throw.
        await client.CreateAsync("/next");
        await lost.WaitAsync(Hang.Limit);
        Assert.Equal([handle.HolderPath!.Value.Name], await RecipeFixture.ChildrenAsync(client, "/locks/orders"));
    }
}
