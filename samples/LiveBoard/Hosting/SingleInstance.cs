using Coordination.Client;
using Coordination.Server;

namespace LiveBoard;

/// <summary>
/// Runs one instance with an embedded server. <c>--ensemble 3</c> starts three servers, and <c>--connect host:port</c> uses an existing one.
/// </summary>
internal static class SingleInstance
{
    public static async Task<int> RunAsync(WebApplicationBuilder builder)
    {
        // Embedded servers start first because the application loads its configuration from them.
        string? connect = builder.Configuration["connect"];
        int servers = builder.Configuration.GetValue("ensemble", 1);
        EmbeddedServer? startedServer = null;
        EmbeddedEnsemble? startedEnsemble = null;
        try
        {
            if (connect is null && servers > 1)
                startedEnsemble = await StartEnsembleAsync(builder.Configuration, servers);
            else if (connect is null)
                startedServer = await StartServerAsync(builder.Configuration);
        }
        catch (IOException e)
        {
            Console.Error.WriteLine(e.Message);
            Console.Error.WriteLine("If LiveBoard is already running, connect to its server. For the default port: -- --connect 127.0.0.1:2181");
            return 1;
        }
        catch (ServerConfigurationException e)
        {
            // For example, the data directory belongs to an ensemble of another size.
            Console.Error.WriteLine(e.Message);
            return 1;
        }

        await using EmbeddedServer? embedded = startedServer;
        await using EmbeddedEnsemble? ensemble = startedEnsemble;
        string server = connect ?? ensemble?.ConnectionString ?? embedded!.ConnectionString;

        // The name includes the process ID so that you can kill the instance from a terminal.
        var identity = new BoardIdentity($"board-{Environment.ProcessId}");
        builder.AddBoard(server, identity);
        builder.UsePageAddress();

        await using WebApplication app = builder.Build();
        var controls = new BoardServers(ensemble);
        app.UsePage("index.html");
        app.MapBoard(controls.Rows);
        app.MapDelete("/api/servers/{id:long}", controls.KillAsync);
        app.MapPost("/api/servers/{id:long}", controls.RestartAsync);

        await app.StartAsync();
        Console.WriteLine($"LiveBoard: {app.Urls.First()} (instance {identity.Id}), using {(connect is null ? "embedded " : "")}server {server}");

        // HoldSession keeps SafeFor up to date for the page, even when this instance is not elected and does not hold the lock.
        using (app.Services.GetRequiredService<ICoordinationClient>().HoldSession())
            await app.WaitForShutdownAsync();
        return 0;
    }

    private static ValueTask<EmbeddedServer> StartServerAsync(IConfiguration configuration) => EmbeddedServer.StartAsync(new EmbeddedServerOptions
    {
        Port = configuration.GetValue("port", 2181),
        DataDirectory = configuration.GetValue("data", "data"),
    });

    private static ValueTask<EmbeddedEnsemble> StartEnsembleAsync(IConfiguration configuration, int servers) =>
        EmbeddedEnsemble.StartAsync(servers, new EmbeddedEnsembleOptions
        {
            Port = configuration.GetValue("port", 2181),
            DataDirectory = Path.Combine(configuration.GetValue("data", "data"), "ensemble"),
        });
}
