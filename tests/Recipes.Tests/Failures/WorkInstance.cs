using Coordination.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

/// <summary>A host with a healthy elected service, one that throws at every start, and 20 partitions of which 10 do.</summary>
internal sealed class WorkInstance : IAsyncDisposable
{
    public const string Healthy = "/leaders/invoices";
    public const string Broken = "/leaders/outbox-publisher";
    public const string Tenants = "/workers/tenants";
    public const string Secret = "Password=hunter2";

    private static readonly TimeSpan Restart = TimeSpan.FromMilliseconds(200);

    private readonly IHost _host;
    private volatile bool _isRepaired;

    private WorkInstance(ICoordinationClient client, string name)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        new Builder(builder.Services.AddSingleton(client).AddSingleton(this))
            .AddBackgroundWorkHealthCheck()
            .AddElectedService<Sender>(Healthy, options => (options.ParticipantId, options.RestartDelay) = (name, Restart))
            .AddElectedService<Publisher>(Broken, options => (options.ParticipantId, options.RestartDelay) = (name, Restart))
            .AddPartitionedService<Worker>(
                Tenants,
                Enumerable.Range(0, 20).Select(static i => $"tenant-{i:00}"),
                options => (options.Identity, options.RestartDelay, options.MaxRestartDelay) = (name, Restart, 4 * Restart));
        _host = builder.Build();
    }

    public IServiceProvider Services => _host.Services;

    public ILeaderLatch Latch => Services.GetRequiredService<Sender>().Latch;

    public static async Task<WorkInstance> StartAsync(ICoordinationClient client, string name)
    {
        var instance = new WorkInstance(client, name);
        await instance._host.StartAsync();
        await Testing.Eventually.HoldsAsync(
            async () => (await instance.Latch.GetParticipantsAsync()).Any(participant => participant.Id == name), () => $"{name} has not joined.");
        return instance;
    }

    /// <summary>Makes the failing work return instead.</summary>
    public void Repair() => _isRepaired = true;

    public async Task<HealthReportEntry> CheckAsync() =>
        (await Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["background-work"];

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync();
        await ((IAsyncDisposable)_host).DisposeAsync();
    }

    private sealed record Builder(IServiceCollection Services, object? ServiceKey = null) : ICoordinationBuilder;

    internal sealed class Sender : ElectedBackgroundService
    {
        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => Task.Delay(Timeout.Infinite, stoppingToken);
    }

    internal sealed class Publisher(WorkInstance instance) : ElectedBackgroundService
    {
        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) =>
            instance._isRepaired ? Task.CompletedTask : throw new InvalidOperationException(Secret);
    }

    internal sealed class Worker(WorkInstance instance) : IPartitionedService
    {
        public Task RunAsync(Partition partition, CancellationToken cancellationToken) =>
            partition.Name[^1] % 2 == 0 ? Task.Delay(Timeout.Infinite, cancellationToken)
            : instance._isRepaired ? Task.CompletedTask : throw new HttpRequestException(Secret);
    }
}
