using System.Net;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace Coordination.OrleansSilo;

/// <summary>A silo on loopback that the command line configures. It stops gracefully when its standard input is closed.</summary>
internal static class Program
{
    private static async Task Main(string[] args)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = args });
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddCoordination(builder.Configuration.GetSection("Coordination"));
        builder.UseOrleans(silo =>
        {
            if (builder.Configuration["Orleans:Clustering:ProviderType"] is null)
                UseClustering(silo);
            silo.ConfigureEndpoints(
                IPAddress.Loopback, builder.Configuration.GetValue<int>("SiloPort"), builder.Configuration.GetValue<int>("GatewayPort"));
            silo.Configure<ClusterMembershipOptions>(DetectOnlyClosedConnections);
            silo.Configure<SiloMessagingOptions>(static options => options.ClientGatewayShutdownNotificationTimeout = TimeSpan.Zero);
        });
        using IHost host = builder.Build();
        await host.StartAsync();
        Console.WriteLine("Silo started");
        await Task.Factory.StartNew(Console.In.ReadToEnd, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await host.StopAsync();
    }

    /// <summary>
    /// Not inlined, so that a silo set up by configuration alone does not load the provider's assembly through this call.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void UseClustering(ISiloBuilder silo) => silo.UseCoordinationClustering();

    /// <summary>
    /// Orleans casts no vote against a silo whose open connection delivered a message within MaxProbeTimeout * NumMissedProbesLimit, which
    /// is two minutes here. A slow silo is therefore safe. A killed silo's connections close, and two short probes detect it.
    /// </summary>
    private static void DetectOnlyClosedConnections(ClusterMembershipOptions options)
    {
        options.EnableConnectionLivenessCheck = true;
        options.MaxProbeTimeout = TimeSpan.FromMinutes(1);
        options.NumMissedProbesLimit = 2;
        options.ProbeTimeout = TimeSpan.FromSeconds(1);
        options.ExtendProbeTimeoutDuringDegradation = false;
        options.EnableIndirectProbes = false;
        options.TableRefreshTimeout = TimeSpan.FromSeconds(1);
    }
}
