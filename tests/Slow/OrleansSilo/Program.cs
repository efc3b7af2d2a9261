using System.Net;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace Coordination.OrleansSilo;

/// <summary>An Orleans silo on loopback, configured from the command line. It stops gracefully when its standard input is closed.</summary>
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
    /// Enables Coordination clustering in code. This is a separate, non-inlined method, so that a silo that is set up by configuration
    /// alone does not load the provider's assembly through this call.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void UseClustering(ISiloBuilder silo) => silo.UseCoordinationClustering();

    /// <summary>
    /// Configures Orleans to declare a killed silo dead quickly, but not a slow one. Orleans does not vote a silo dead if an open
    /// connection to it delivered a message within MaxProbeTimeout * NumMissedProbesLimit (two minutes here). A killed silo's connections
    /// close, so two short probes detect its failure.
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
