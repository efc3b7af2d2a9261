using System.Net;
using System.Net.Sockets;
using Coordination.Client;
using Coordination.Server;
using LiveBoard;

var builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });
builder.Logging.AddFilter("Microsoft", LogLevel.Warning);

// By default, this instance starts an embedded server. "--ensemble 3" starts three, and "--connect host:port" uses an existing server.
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

var identity = new BoardIdentity();
builder.Configuration["ConnectionStrings:Coordination"] = server;
builder.Configuration.AddCoordination(server, BoardSettings.Root, source => source.Optional = true);
builder.Services.AddCoordinationLiveOptions();
builder.Services.Configure<BoardSettings>(builder.Configuration.GetSection("Board"));
builder.Services.Configure<CoordinationOptions>(static options => options.SessionTimeout = TimeSpan.FromSeconds(6));
builder.AddCoordination()
    .AddLocks(BoardLock.BasePath, options => options.Identity = identity.Id)
    .AddElectedService<BoardLeader>(BoardLeader.ElectionPath, options => options.ParticipantId = identity.Id)
    .AddServiceRegistration(BoardIdentity.Service, options =>
    {
        options.InstanceId = identity.Id;
        options.Address = "127.0.0.1";
    })
    .AddServiceDirectory();
builder.Services.AddSingleton(identity).AddSingleton<BoardLock>().AddSingleton<BoardFeed>()
    .AddSingleton(new BoardServers(ensemble));

// Unless --urls is set, listen on port 5080, or on any free port if 5080 is in use.
if (builder.Configuration["urls"] is null)
    builder.WebHost.UseUrls($"http://127.0.0.1:{(IsFree(5080) ? 5080 : 0)}");

await using WebApplication app = builder.Build();
app.UseFileServer();
app.MapBoard();

await app.StartAsync();
Console.WriteLine($"LiveBoard: {app.Urls.First()} (instance {identity.Id}), using {(connect is null ? "embedded " : "")}server {server}");

// HoldSession keeps SafeFor up to date for the page, even when this instance is not elected and does not hold the lock.
using (app.Services.GetRequiredService<ICoordinationClient>().HoldSession())
    await app.WaitForShutdownAsync();
return 0;

static ValueTask<EmbeddedServer> StartServerAsync(IConfiguration configuration) => EmbeddedServer.StartAsync(new EmbeddedServerOptions
{
    Port = configuration.GetValue("port", 2181),
    DataDirectory = configuration.GetValue("data", "data"),
});

static ValueTask<EmbeddedEnsemble> StartEnsembleAsync(IConfiguration configuration, int servers) =>
    EmbeddedEnsemble.StartAsync(servers, new EmbeddedEnsembleOptions
    {
        Port = configuration.GetValue("port", 2181),
        DataDirectory = Path.Combine(configuration.GetValue("data", "data"), "ensemble"),
    });

static bool IsFree(int port)
{
    try
    {
        using var probe = new TcpListener(IPAddress.Loopback, port);
        probe.Start();
        return true;
    }
    catch (SocketException)
    {
        return false;
    }
}
