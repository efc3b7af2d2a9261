using System.Runtime.InteropServices;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Server;

namespace LiveBoard;

/// <summary>Starts three servers, three instances and the page that controls them, and stops them in the reverse order.</summary>
internal static class TourHost
{
    public static async Task<int> RunAsync(WebApplicationBuilder builder)
    {
        // The web host handles signals only once it runs. The servers start earlier, and must always delete their temporary data.
        using var stop = new CancellationTokenSource();
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using var hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, Stop);
        try
        {
            await ServeAsync(builder, stop.Token);
            return 0;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return 0;
        }
        catch (Exception e) when (e is IOException or ServerConfigurationException)
        {
            Console.Error.WriteLine(e.Message);
            return 1;
        }

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            _ = stop.CancelAsync();
        }
    }

    private static async Task ServeAsync(WebApplicationBuilder builder, CancellationToken stop)
    {
        await using EmbeddedEnsemble ensemble = await StartEnsembleAsync(builder.Configuration.GetValue("port", 2181), stop);
        await using var client = CoordinationClient.Create(ensemble.ConnectionString);
        var settings = new ConfigurationWriter(client, BoardSettings.Root);
        await settings.SetAsync(BoardSettings.MottoKey, "Ship small, ship often", cancellationToken: stop);
        var timeline = new Timeline();
        await using var observer = new TourObserver(client, timeline);

        // The lock starts with a holder and a waiter, so that the visitor's first crash shows a takeover.
        await using var first = new TourInstance("board-1", ensemble, observer, timeline);
        await using var second = new TourInstance("board-2", ensemble, observer, timeline);
        await using var third = new TourInstance("board-3", ensemble, observer, timeline);
        await first.StartAsync(wantsLock: true, stop);
        await second.StartAsync(wantsLock: true, stop);
        await third.StartAsync(wantsLock: false, stop);

        builder.UsePageAddress();
        await using WebApplication app = builder.Build();
        app.UsePage("tour.html");
        new TourEndpoints([first, second, third], new TourServers(ensemble, observer, timeline), observer, timeline).Map(app, settings);
        await app.StartAsync(CancellationToken.None);
        Console.WriteLine($"LiveBoard: {app.Urls.First()} (three instances), using embedded servers {ensemble.ConnectionString}");
        Console.WriteLine("Open the first address in a browser. Press Ctrl+C to stop.");
        await app.WaitForShutdownAsync(stop);
    }

    private static async Task<EmbeddedEnsemble> StartEnsembleAsync(int port, CancellationToken stop)
    {
        try
        {
            return await EmbeddedEnsemble.StartAsync(3, new EmbeddedEnsembleOptions { Port = port }, stop);
        }
        catch (IOException e) when (port != 0)
        {
            EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, cancellationToken: stop);
            Console.WriteLine(e.Message);
            Console.WriteLine($"The servers use free ports instead. Connect your applications to {ensemble[1].ConnectionString}.");
            Console.WriteLine($"To join a LiveBoard that is already running, add: -- --connect 127.0.0.1:{port}");
            return ensemble;
        }
    }
}
