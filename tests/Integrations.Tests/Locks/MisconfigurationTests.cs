using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Integrations.Tests;

public sealed class MisconfigurationTests : IClassFixture<ServerFixture>, IAsyncDisposable
{
    private readonly ObservedTimeProvider _clock = new();
    private readonly IHost _host;

    public MisconfigurationTests(ServerFixture server)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.AddCoordination(server.Server.ConnectionString + ServerFixture.NewChroot()).AddHealthCheck().UseTestClock();
        builder.Services.AddSingleton<TimeProvider>(_clock);
        builder.Logging.AddFakeLogging();
        _host = builder.Build();
    }

    private ICoordinationClient Client => _host.Services.GetRequiredService<ICoordinationClient>();

    private IDistributedLockProvider Locks => _host.Services.GetRequiredService<IDistributedLockProvider>();

    public ValueTask DisposeAsync() => ((IAsyncDisposable)_host).DisposeAsync();

    [Fact]
    public async Task Another_naming_is_reported_until_its_contender_is_gone()
    {
        await using (await Client.CreateLock("/locks/a", new() { Naming = ContenderNaming.Kazoo }).AcquireAsync())
        {
            Assert.Null(await Locks.CreateLock("a").TryAcquireAsync());
            await LoggedAsync(3013, "Naming to Kazoo");
            await HealthAsync(HealthStatus.Degraded);
        }

        await _clock.AdvanceToTimerAsync(TimeSpan.FromMinutes(5));
        await HealthAsync(HealthStatus.Healthy);
    }

    [Fact]
    public async Task Rejection_spares_nested_and_reader_writer_locks()
    {
        IDistributedLock strict = Client.CreateLock("/locks/a", new() { RejectIncompatibleContenders = true });
        await using (await Client.CreateLock("/locks/a", new() { Naming = ContenderNaming.Kazoo }).AcquireAsync())
            await Assert.ThrowsAsync<InvalidOperationException>(() => strict.AcquireAsync().AsTask());

        await using IDistributedLockHandle nested = await Locks.CreateLock("a/__lock__0000000001").AcquireAsync();
        await using (await Locks.CreateReaderWriterLock("a").AcquireWriteLockAsync())
            Assert.Null(await strict.TryAcquireAsync());
        await using IDistributedLockHandle? held = await strict.TryAcquireAsync();
        Assert.NotNull(held);
    }

    [Fact]
    public async Task A_latch_from_a_client_logs_and_can_reject_the_other_layout()
    {
        await using ILeaderLatch selector = Client.CreateLeaderLatch("/e", new LeaderLatchOptions { Layout = ElectionLayout.Selector });
        await using ILeaderLatch latch = Client.CreateLeaderLatch("/e", new LeaderLatchOptions { RejectIncompatibleContenders = true });
        await using LeaderTerm term = await selector.WaitForLeadershipAsync();

        await Assert.ThrowsAsync<InvalidOperationException>(() => latch.WaitForLeadershipAsync().AsTask());
        await LoggedAsync(3013, "Layout to Selector");
    }

    [Fact]
    public async Task A_rejecting_participant_leads_after_the_other_layout_has_left()
    {
        await using ILeaderLatch latch = Client.CreateLeaderLatch("/e");
        await using ILeaderLatch selector = Client.CreateLeaderLatch(
            "/e", new LeaderLatchOptions { Layout = ElectionLayout.Selector, RejectIncompatibleContenders = true });
        Task<LeaderTerm> leading;
        await using (await latch.WaitForLeadershipAsync())
        {
            leading = selector.TermsAsync().FirstAsync().AsTask();
            await LoggedAsync(3013, "Layout to Latch");
            await Eventually.HoldsAsync(
                () => _host.Services.GetFakeLogCollector().GetSnapshot()
                    .Any(static record => record is { Id.Id: 3102, Exception: InvalidOperationException }),
                static () => "The participant was not rejected.");
            Assert.False(leading.IsCompleted);
        }

        await leading.WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_reader_writer_lock_can_reject_another_naming()
    {
        IDistributedReaderWriterLock other = Client.CreateReaderWriterLock("/a", new() { Naming = ContenderNaming.Medallion });
        IDistributedReaderWriterLock strict = Client.CreateReaderWriterLock("/a", new() { RejectIncompatibleContenders = true });
        await using IDistributedLockHandle writer = await other.AcquireWriteLockAsync();

        await Assert.ThrowsAsync<InvalidOperationException>(() => strict.AcquireReadLockAsync().AsTask());
        await Assert.ThrowsAsync<InvalidOperationException>(() => strict.AcquireWriteLockAsync().AsTask());
        await LoggedAsync(3013, "Naming to Medallion");
    }

    private async Task LoggedAsync(int id, string text)
    {
        FakeLogCollector log = _host.Services.GetFakeLogCollector();
        await Eventually.HoldsAsync(() => log.GetSnapshot().Any(record => record.Id.Id == id), () => $"Event {id} was not logged.");
        Assert.Contains(text, Assert.Single(log.GetSnapshot(), record => record.Id.Id == id).Message, StringComparison.Ordinal);
    }

    private Task HealthAsync(HealthStatus status) => Eventually.HoldsAsync(
        async () => (await _host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status == status,
        () => $"The health check is not {status}.");
}
