using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.ReleaseData;

/// <summary>Runs an application that writes an assignment, failure reports, a canceled run, and a job's failure that is older than its stored attempts.</summary>
internal static class WorkContent
{
    private const int StoredAttempts = 10;

    /// <returns>The running application. Its ephemeral znodes are stored if the server is killed first.</returns>
    public static async Task<IHost> WriteAsync(ICoordinationClient client, string connectionString)
    {
        int attempts = 0;
        FailingWork work = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "shop" });
        builder.Services.AddSingleton(work).Configure<CoordinationOptions>(static options => options.SessionTimeout = TimeSpan.FromMinutes(10));
        builder.AddCoordination(connectionString)
            .AddElectedService<Outbox>("/work/outbox", static options => options.ParticipantId = "worker-1")
            .AddPartitionedService<TenantWorker>("/work/tenants", ["acme", "globex"], static options => options.Identity = "worker-1")
            .AddScheduledJob("reindex", "@manual", static (_, cancellationToken) => Task.Delay(Timeout.Infinite, cancellationToken))
            .AddScheduledJob("import", "@manual", (_, _) =>
                Interlocked.Increment(ref attempts) == 1 ? throw new IOException("The feed is empty.") : Task.CompletedTask);
        IHost host = builder.Build();
        await host.StartAsync();

        var jobs = new ScheduledJobManager(client);
        await HostedContent.WaitAsync(async () => await jobs.GetAsync("import") is { Instances: 1 });
        foreach (int attempt in Enumerable.Range(1, StoredAttempts + 1))
        {
            await jobs.TriggerAsync("import");
            await HostedContent.WaitAsync(async () =>
                Volatile.Read(ref attempts) == attempt && await jobs.GetAsync("import") is { Runs: [{ Duration: not null }, ..] });
        }

        await HostedContent.WaitAsync(async () => await jobs.GetAsync("reindex") is { Instances: 1 });
        await jobs.TriggerAsync("reindex");
        await HostedContent.WaitAsync(async () => await jobs.GetAsync("reindex") is { Runs: [_] });
        await jobs.CancelAsync("reindex");
        await HostedContent.WaitAsync(async () => await jobs.GetAsync("reindex") is { Runs: [{ Duration: not null }] });

        await HostedContent.WaitAsync(async () => work.Waiting == 3 && await WorkInspector.ReadFailuresAsync(client, ZnodePath.Root) is [_, _]);
        return host;
    }

    /// <summary>Fails often enough for a report and then waits, so that the znodes do not change while they are recorded.</summary>
    internal sealed class FailingWork
    {
        private readonly ConcurrentDictionary<string, int> _runs = new(StringComparer.Ordinal);
        private int _waiting;

        public int Waiting => Volatile.Read(ref _waiting);

        public Task RunAsync(string name, Exception? failure, CancellationToken cancellationToken)
        {
            if (failure is not null && _runs.AddOrUpdate(name, 1, static (_, runs) => runs + 1) <= 3)
                return Task.FromException(failure);

            Interlocked.Increment(ref _waiting);
            return Task.Delay(Timeout.Infinite, cancellationToken);
        }
    }

    internal sealed class Outbox(FailingWork work) : ElectedBackgroundService
    {
        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) =>
            work.RunAsync("outbox", new TimeoutException(), stoppingToken);
    }

    internal sealed class TenantWorker(FailingWork work) : IPartitionedService
    {
        public Task RunAsync(Partition partition, CancellationToken cancellationToken) =>
            work.RunAsync(partition.Name, partition.Name == "globex" ? new IOException() : null, cancellationToken);
    }
}
