using Coordination.Client;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;

namespace Coordination.Integrations.Tests;

public sealed class LockHolderTests : IClassFixture<ServerFixture>, IAsyncDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    private readonly ObservedTimeProvider _clock = new();
    private readonly IHost _host;
    private readonly string _address;

    public LockHolderTests(ServerFixture server)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        _address = server.Server.ConnectionString + ServerFixture.NewChroot();
        builder.AddCoordination(_address).AddHealthCheck().UseTestClock();
        builder.Services.AddSingleton<TimeProvider>(_clock);
        builder.Logging.AddFakeLogging();
        _host = builder.Build();
    }

    private ICoordinationClient Client => _host.Services.GetRequiredService<ICoordinationClient>();

    private IDistributedLockProvider Locks => _host.Services.GetRequiredService<IDistributedLockProvider>();

    public ValueTask DisposeAsync() => ((IAsyncDisposable)_host).DisposeAsync();

    [Fact]
    public async Task Overdue_work_is_canceled_and_reported_but_keeps_the_lock()
    {
        LockLostException thrown = await Assert.ThrowsAsync<LockLostException>(() => Locks.WithMaximumHoldTime(Limit).RunAsync("a", async ct =>
        {
            _clock.Advance(Limit);
            await LoggedAsync(3011, "/locks/a");
            Assert.True(ct.IsCancellationRequested);
            await HealthAsync(HealthStatus.Degraded);
            Assert.Null(await Locks.CreateLock("a").TryAcquireAsync(CancellationToken.None));
        }));

        Assert.Null(thrown.InnerException);
        Assert.Contains("maximum hold time", thrown.Message, StringComparison.Ordinal);
        await HealthAsync(HealthStatus.Healthy);
    }

    [Fact]
    public async Task The_maximum_hold_time_applies_to_every_kind_of_lock()
    {
        IDistributedLockProvider locks = Locks.WithMaximumHoldTime(Limit);
        await using IDistributedLockHandle reader = await locks.CreateReaderWriterLock("a").AcquireReadLockAsync();
        await using IDistributedSemaphoreLeases leases = await locks.CreateSemaphore("b", 2).AcquireAsync(2);
        await using IDistributedCompositeLockHandle both = await locks.CreateCompositeLock("c", "d").AcquireAsync();
        CancellationToken[] tokens = [reader.HandleLostToken, leases.HandleLostToken, both.HandleLostToken];
        Assert.DoesNotContain(tokens, static token => token.IsCancellationRequested);

        _clock.Advance(Limit);

        await Eventually.HoldsAsync(
            () => Array.TrueForAll(tokens, static token => token.IsCancellationRequested), static () => "a token was not canceled.");
        await UntilOverdueAsync(5);
    }

    [Theory]
    [InlineData(ContenderNaming.Curator, null)]
    [InlineData(ContenderNaming.Curator, "nightly backup")]
    [InlineData(ContenderNaming.Medallion, null)]
    public async Task A_holder_is_overdue_only_after_its_own_hold_however_long_it_waited(ContenderNaming naming, string? identity)
    {
        RecipeContext context = _host.Services.GetRequiredService<RecipeContext>();
        var mutex = new DistributedLock(context, "a", "/locks/a", new() { Naming = naming, Identity = identity, MaximumHoldTime = Limit });
        IDistributedLockHandle first = await Client.CreateLock("/locks/a", new() { Naming = naming }).AcquireAsync();
        Task<IDistributedLockHandle> waiting = mutex.AcquireAsync().AsTask();
        await Eventually.HoldsAsync(async () => (await mutex.InspectAsync()).Waiters.Any(), static () => "The lock has no waiter.");
        _clock.Advance(2 * Limit);
        await first.DisposeAsync();

        await using (IDistributedLockHandle handle = await waiting)
        {
            LockContender holder = (await mutex.InspectAsync()).Holder!;
            Assert.Null(holder.ExceededHoldTime);

            _clock.Advance(Limit);

            await UntilOverdueAsync(1);
            LockContender overdue = (await mutex.InspectAsync()).Holder!;
            Assert.Equal((holder.Identity, holder.Application, Limit), (overdue.Identity, overdue.Application, overdue.ExceededHoldTime));

            CancellationToken asked = handle.ReleaseRequestedToken;
            await mutex.RequestReleaseAsync();
            await Eventually.HoldsAsync(
                async () => asked.IsCancellationRequested && (await mutex.InspectAsync()).Holder is { IsReleaseRequested: false },
                static () => "the request is not read.");
            Assert.Equal(Limit, (await mutex.InspectAsync()).Holder!.ExceededHoldTime);
        }

        await using IDistributedLockHandle next = await mutex.AcquireAsync(Hang.Limit);
    }

    [Fact]
    public async Task Only_a_request_for_an_enclosing_lock_is_warned_about()
    {
        LockTimeoutException thrown = await Assert.ThrowsAsync<LockTimeoutException>(() => Locks.RunAsync(
            "a", outer => Locks.RunAsync("a/b", inner => Locks.RunAsync("a", TimeSpan.Zero, static _ => Task.CompletedTask, inner), outer)));

        Assert.Equal("a", thrown.LockName);
        await LoggedAsync(3012, "/locks/a was");
    }

    [Fact]
    public async Task A_request_for_the_same_path_under_another_chroot_is_not_warned_about()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.AddCoordination(_address + "-other").UseTestClock();
        using IHost other = builder.Build();

        await other.Services.GetRequiredService<IDistributedLockProvider>().RunAsync(
            "a", outer => Locks.RunAsync("a", static _ => Task.CompletedTask, outer));

        // The log is written in order, so this warning arrives after any earlier one.
        await Assert.ThrowsAsync<LockTimeoutException>(() => Locks.RunAsync(
            "b", outer => Locks.RunAsync("b", TimeSpan.Zero, static _ => Task.CompletedTask, outer)));
        await LoggedAsync(3012, "/locks/b was");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(-1)]
    [InlineData(50)]
    public void A_hold_time_that_no_timer_can_measure_is_rejected(int days)
    {
        Assert.Throws<ArgumentOutOfRangeException>(() => Locks.WithMaximumHoldTime(TimeSpan.FromDays(days)));
        Assert.Throws<ArgumentOutOfRangeException>(() => Client.CreateLock("/a", new() { MaximumHoldTime = TimeSpan.FromDays(days) }));
    }

    [Theory]
    [InlineData("30", "bare number")]
    [InlineData("00:00:00", "must be positive")]
    public void A_mistyped_hold_time_fails_at_startup(string value, string message)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["Locks:MaximumHoldTime"] = value;
        builder.AddCoordination(_address).AddLocks(configure: o => builder.Configuration.Bind("Locks", o));
        using IHost host = builder.Build();

        Exception thrown = Assert.Throws<OptionsValidationException>(host.Services.GetRequiredService<IStartupValidator>().Validate);

        Assert.Contains(message, thrown.Message, StringComparison.Ordinal);
    }

    private Task UntilOverdueAsync(int holders) => Eventually.HoldsAsync(
        async () => (await RecipeInspector.ScanAsync(Client, "/locks")).Locks.SelectMany(static one => one.Holders)
            .Count(static holder => holder.ExceededHoldTime == Limit) == holders,
        static () => "a holder is not marked as overdue.");

    private async Task LoggedAsync(int id, string text)
    {
        FakeLogCollector log = _host.Services.GetFakeLogCollector();
        await Eventually.HoldsAsync(() => log.GetSnapshot().Any(record => record.Id.Id == id), () => $"event {id} was not logged.");
        Assert.Contains(text, Assert.Single(log.GetSnapshot(), record => record.Id.Id == id).Message, StringComparison.Ordinal);
    }

    private Task HealthAsync(HealthStatus status) => Eventually.HoldsAsync(
        async () => (await _host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status == status,
        () => $"the health check is not {status}.");
}
