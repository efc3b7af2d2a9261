using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.DistributedLockAdapter;
using Coordination.Server;
using Coordination.Testing;
using Medallion.Threading;
using Microsoft.Extensions.DependencyInjection;
using NSubstitute;

namespace Coordination.Integrations.Tests.Locks;

/// <summary>Runs the DistributedLock contract tests against the adapter, and tests the adapter's own features.</summary>
public sealed class AdapterTests : ProviderContract<CoordinationDistributedSynchronizationProvider>, IClassFixture<ServerFixture>, IAsyncDisposable
{
    private readonly EmbeddedServer _server;
    private readonly string _chroot = ServerFixture.NewChroot();
    private readonly CoordinationClient _first;
    private readonly CoordinationClient _second;

    public AdapterTests(ServerFixture fixture)
    {
        _server = fixture.Server;
        _first = ServerFixture.Connect(ConnectionString);
        _second = ServerFixture.Connect(ConnectionString);
        First = new(_first);
        Second = new(_second);
    }

    protected override CoordinationDistributedSynchronizationProvider First { get; }

    protected override CoordinationDistributedSynchronizationProvider Second { get; }

    private string ConnectionString => _server.ConnectionString + _chroot;

    [Theory]
    [InlineData(PrimitiveKind.Lock)]
    [InlineData(PrimitiveKind.WriteLock)]
    [InlineData(PrimitiveKind.Semaphore)]
    public async Task A_name_with_a_leading_slash_keeps_its_path_although_the_lock_API_refuses_it(PrimitiveKind kind)
    {
        var primitive = Primitive.Of(First, kind, "/orders/7");
        Assert.Throws<ArgumentException>(() => Recipes.LockProviderExtensions.CreateLockProvider(_first).CreateLock("/orders/7"));

        await using IDistributedSynchronizationHandle held = await primitive.AcquireAsync(TimeSpan.Zero, Cancellation);

        Assert.NotEmpty((await _second.GetChildrenAsync("/locks/%/orders/7", Cancellation)).Names);
    }

    [Theory]
    [InlineData(PrimitiveKind.Lock)]
    [InlineData(PrimitiveKind.ReadLock)]
    [InlineData(PrimitiveKind.WriteLock)]
    public async Task The_timeout_of_code_that_requests_its_own_lock_names_the_deadlock(PrimitiveKind kind)
    {
        var wait = TimeSpan.FromMilliseconds(1);
        Primitive again = Primitive.Excluding(First, kind, "own");
        await using IDistributedSynchronizationHandle lease = await First.CreateSemaphore("pool", 1).AcquireAsync();
        await using (await Primitive.Of(First, kind, "own").AcquireAsync(null, default))
        {
            TimeoutException timeout = await Assert.ThrowsAsync<TimeoutException>(async () => await again.AcquireAsync(wait, default));
            Assert.Contains("Possible deadlock", timeout.Message, StringComparison.Ordinal);
        }

        using (Primitive.Of(First, kind, "own").Acquire(null, default))
        {
            Assert.Contains("Possible deadlock", Assert.Throws<TimeoutException>(() => again.Acquire(wait, default)).Message, StringComparison.Ordinal);
            TimeoutException other = Assert.Throws<TimeoutException>(() => First.CreateSemaphore("pool", 1).Acquire(wait));
            Assert.DoesNotContain("Possible deadlock", other.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Linked_token_sources_of_locks_and_leases_are_canceled_when_the_session_closes()
    {
        await using IDistributedSynchronizationHandle held = await First.CreateLock("linked").AcquireAsync();
        await using IDistributedSynchronizationHandle lease = await First.CreateSemaphore("linked-pool", 1).AcquireAsync();
        using CancellationTokenSource ofLock = held.CreateLinkedTokenSource();
        using CancellationTokenSource ofLease = lease.CreateLinkedTokenSource();

        await _first.DisposeAsync();

        Assert.True(ofLock.IsCancellationRequested && ofLease.IsCancellationRequested);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("keyed")]
    public async Task AddDistributedLockAdapter_registers_all_providers_and_uses_the_same_locks_as_the_recipes(string? key)
    {
        var services = new ServiceCollection();
        services.AddKeyedSingleton(key, Substitute.For<IDistributedLockProvider>());
        ICoordinationBuilder builder = key is null
            ? services.AddCoordination(ServerFixture.Options(ConnectionString))
            : services.AddKeyedCoordination(key, ServerFixture.Options(ConnectionString));
        builder.UseTestClock().AddLocks("/mutexes").AddDistributedLockAdapter();
        await using ServiceProvider provider = services.BuildServiceProvider();
        var recipes = provider.GetRequiredKeyedService<Recipes.IDistributedLockProvider>(key);

        await using var mutex = await provider.GetRequiredKeyedService<IDistributedLockProvider>(key).AcquireLockAsync("orders/7%");
        await using var writer = await provider.GetRequiredKeyedService<IDistributedReaderWriterLockProvider>(key).AcquireWriteLockAsync("prices");
        await using var seat = await provider.GetRequiredKeyedService<IDistributedSemaphoreProvider>(key).AcquireSemaphoreAsync("seats", 1);

        Assert.Null(await recipes.CreateLock("orders/7%").TryAcquireAsync());
        Assert.Null(await recipes.CreateReaderWriterLock("prices").TryAcquireReadLockAsync());
        Assert.Null(await recipes.CreateSemaphore("seats", 1).TryAcquireAsync());
        var withoutContainer = new CoordinationDistributedSynchronizationProvider(_second, new() { BasePath = "/mutexes" });
        Assert.Null(await withoutContainer.TryAcquireLockAsync("orders/7%"));
    }

    [Fact]
    public async Task A_lock_handle_has_a_fencing_token_and_guards_transactions()
    {
        long earlier;
        await using (IDistributedSynchronizationHandle handle = await First.AcquireLockAsync("a"))
            earlier = ((IFenced)handle).FencingToken;

        await using IDistributedSynchronizationHandle later = await Second.AcquireLockAsync("a");
        IFenced fenced = Assert.IsAssignableFrom<IFenced>(later);

        Assert.True(fenced.FencingToken > earlier);
        Assert.True(await fenced.ConfirmAsync());
        Assert.True((await _second.BeginTransaction().GuardedBy(fenced).Create("/guarded").TryCommitAsync()).Committed);
        await using IDistributedSynchronizationHandle writer = await First.AcquireWriteLockAsync("b");
        await using IDistributedSynchronizationHandle seat = await First.AcquireSemaphoreAsync("c", 1);
        Assert.True(writer is IFenced);
        Assert.False(seat is IFenced);
    }

    [Fact]
    public async Task A_hashed_lock_name_never_collides_with_another_name()
    {
        // The SHA-256 of the empty string. If this path changed, two releases would use different znodes for the same lock.
        const string hashOfEmpty = "~sha256-e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
        List<string> paths = [];
        foreach (string name in (string[])["", hashOfEmpty, "\uD800", "\uDC00", "\uFFFD"])
        {
            await using IDistributedSynchronizationHandle handle = await First.AcquireLockAsync(name);
            paths.Add(((IFenced)handle).HolderPath!.Value.Parent.Value);
        }

        Assert.Equal($"/locks/{hashOfEmpty}", paths[0]);
        Assert.Distinct(paths);
    }

    [Fact]
    public async Task A_lock_name_of_maximum_length_and_depth_maps_to_the_same_znode_as_in_the_recipes()
    {
        string name = string.Concat(Enumerable.Repeat("a/", 31)).PadRight(1024, '\uFFFD');

        await using IDistributedSynchronizationHandle handle = await First.AcquireLockAsync(name);

        Assert.Null(await Recipes.LockProviderExtensions.CreateLockProvider(_second).CreateLock(name).TryAcquireAsync());
    }

    [Fact]
    public async Task Dispose_returns_only_after_the_server_has_released_the_lock()
    {
        await using EmbeddedLink link = _server.OpenLink();
        await using CoordinationClient client = ServerFixture.Connect(link.ConnectionString + _chroot);
        IDistributedSynchronizationHandle handle = await new CoordinationDistributedSynchronizationProvider(client).AcquireLockAsync("a");
        link.Block();

        Task disposing = Task.Factory.StartNew(handle.Dispose, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        Assert.Null(await Second.TryAcquireLockAsync("a", TimeSpan.FromMilliseconds(50)));
        Assert.False(disposing.IsCompleted);
        link.Restore();
        await disposing.WaitAsync(Hang.Limit);
        await using IDistributedSynchronizationHandle next = await Second.AcquireLockAsync("a", TimeSpan.Zero);
    }

    /// <summary>
    /// Other DistributedLock providers also release a garbage-collected handle. The test is not in the shared contract because it takes 30
    /// s with Redis.
    /// </summary>
    [Fact]
    public async Task A_handle_that_is_garbage_collected_releases_the_lock()
    {
        await Task.Run(Abandon);

        await Eventually.HoldsAsync(IsFreeAsync, static () => "the lock is still held");

        [MethodImpl(MethodImplOptions.NoInlining)]
        void Abandon() => Assert.NotNull(First.AcquireLock("a"));

        async Task<bool> IsFreeAsync()
        {
            GC.Collect();
            await using IDistributedSynchronizationHandle? handle = await Second.TryAcquireLockAsync("a");
            return handle is not null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _first.DisposeAsync();
        await _second.DisposeAsync();
    }

    protected override async Task RevokeFirstAsync() => Assert.True(await _server.ExpireSessionAsync(_first.Session.Id));
}
