using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

public sealed class DeniedLockHealthTests : IAsyncLifetime
{
    private readonly FakeTimeProvider _time = new();
    private EmbeddedServer _server = null!;
    private ServiceProvider _services = null!;

    private ICoordinationClient Client => _services.GetRequiredService<ICoordinationClient>();

    private IDistributedLockProvider Locks => _services.GetRequiredService<IDistributedLockProvider>();

    public async ValueTask InitializeAsync()
    {
        _server = await FrozenTime.StartServerAsync(new() { Configure = static options => options.EnforceQuota = true });
        _services = new ServiceCollection().AddLogging().AddSingleton<TimeProvider>(_time)
            .AddCoordination(_server.ConnectionString).UseTestClock().AddLocks().AddHealthCheck().Services.BuildServiceProvider();
        await Client.CreateAsync("/locks");
        await Client.CreateAsync("/locks/closed", options: new() { Acl = [new Acl(Permissions.Read, "world", "anyone")] });
    }

    public async ValueTask DisposeAsync()
    {
        await _services.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Every_kind_of_denied_lock_degrades_health_until_a_lock_succeeds()
    {
        Func<Task>[] attempts =
        [
            async () => await Locks.CreateLock("closed/ann").TryAcquireAsync(),
            async () => await Client.CreateSemaphore("/locks/closed/ann", 2).AcquireAsync(),
            async () => await Client.CreateReaderWriterLock("/locks/closed/ann").AcquireReadLockAsync(),
            async () => await Client.CreateCompositeLock(["/locks/a", "/locks/closed/ann"]).AcquireAsync(),
        ];
        foreach (Func<Task> attempt in attempts)
        {
            await Assert.ThrowsAsync<AccessDeniedException>(attempt);
            Assert.DoesNotContain("closed/ann", await ExpectAsync(HealthStatus.Degraded, "access is denied"), StringComparison.Ordinal);

            await using (await Locks.CreateLock("open").AcquireAsync())
                await ExpectAsync(HealthStatus.Healthy);
        }
    }

    [Fact]
    public async Task A_full_quota_degrades_health_until_a_minute_passes_without_a_denial()
    {
        await Client.CreateOrSetAsync("/zookeeper/quota/locks/zookeeper_limits", "count=-1,bytes=-1=;countHardLimit=1");
        await Client.CreateOrSetAsync("/zookeeper/quota/locks/zookeeper_stats", "count=0,bytes=0");
        for (int i = 0; i < 2; i++)
        {
            await Assert.ThrowsAsync<CoordinationException>(async () => await Locks.CreateLock("open").AcquireAsync());
            _time.Advance(TimeSpan.FromSeconds(59));
            await ExpectAsync(HealthStatus.Degraded, "quota");
        }

        _time.Advance(TimeSpan.FromSeconds(1));
        await ExpectAsync(HealthStatus.Healthy);
    }

    [Fact]
    public async Task Busy_locks_and_the_applications_own_denied_writes_leave_it_healthy()
    {
        await using IDistributedLockHandle held = await Locks.CreateLock("busy").AcquireAsync();

        Assert.Null(await Locks.CreateLock("busy").TryAcquireAsync());
        await Assert.ThrowsAsync<LockTimeoutException>(async () => await Locks.CreateLock("busy").AcquireAsync(TimeSpan.Zero));
        await Assert.ThrowsAsync<AccessDeniedException>(async () => await Client.CreateAsync("/locks/closed/probe"));

        await ExpectAsync(HealthStatus.Healthy);
    }

    private async Task<string> ExpectAsync(HealthStatus status, string cause = "")
    {
        HealthReportEntry entry = (await _services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["coordination"];
        Assert.True(entry.Status == status && entry.Description!.Contains(cause, StringComparison.Ordinal), $"{entry.Status}: {entry.Description}");
        return entry.Description!;
    }
}
