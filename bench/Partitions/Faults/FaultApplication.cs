using System.Diagnostics;
using Coordination.Bench.Targets;
using Coordination.Client;
using Coordination.Recipes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Bench.Partitions.Faults;

/// <summary>The program of a <see cref="FaultProcess"/>: a host with default options that prints each start and end of a tenant's work.</summary>
internal static class FaultApplication
{
    public const string Verb = "partition-application";
    public const string CurrentSdk = "Current";
    public const string Ready = "ready";

    public static Task RunAsync(string sdk, string fault, string[] settings) =>
        SdkBuild.CurrentAnd(sdk == CurrentSdk ? null : sdk)[^1].Bind(ServeAsync)(sdk, fault, settings);

    private static async Task ServeAsync(string sdk, string faultName, string[] settings)
    {
        Fault fault = Enum.Parse<Fault>(faultName);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine(settings);
        ICoordinationBuilder coordination = builder.AddCoordination();

        // A partition does not know its partitioner, so its name starts with that of its group.
        var work = new TenantService(fault);
        builder.Services.AddSingleton(work);
        foreach (FaultGroup group in FaultGroup.JoinedBy(fault).Where(static group => !group.HasFixedList))
            coordination.AddPartitionedService<TenantService>(group.PathOn(sdk), TenantsOf(group));

        using IHost host = builder.Build();
        await host.StartAsync();
        ICoordinationClient client = host.Services.GetRequiredService<ICoordinationClient>();
        Task[] fixedLists = [.. FaultGroup.JoinedBy(fault).Where(static group => group.HasFixedList)
            .Select(group => client.CreatePartitioner(group.PathOn(sdk), TenantsOf(group)).RunAsync(work.RunAsync, CancellationToken.None))];
        await client.SyncAsync("/");
        Console.WriteLine(Ready);

        // The input closes if the benchmark dies. A console read blocks its thread, which must not be one of the pool's few.
        Task orphaned = Task.Factory.StartNew(Console.ReadLine, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await await Task.WhenAny([orphaned, .. fixedLists]);
    }

    private static string[] TenantsOf(FaultGroup group) => [.. Enumerable.Range(0, group.Tenants).Select(i => $"{group.Name}.{i}")];

    private sealed class TenantService(Fault fault) : IPartitionedService
    {
        public async Task RunAsync(Partition partition, CancellationToken cancellationToken)
        {
            // Each line is written at once, because the process can die at any time.
            Console.WriteLine($"{PartitionWorker.Started} {partition.Name} {Stopwatch.GetTimestamp()}");
            try
            {
                if (fault == Fault.CrashesOnWork)
                    Process.GetCurrentProcess().Kill();
                if (fault == Fault.Throws && partition.Name.StartsWith("throws.", StringComparison.Ordinal))
                    throw new IOException("The connection string is wrong.");
                await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            finally
            {
                Console.WriteLine($"{PartitionWorker.Ended} {partition.Name} {Stopwatch.GetTimestamp()}");
            }
        }
    }
}
