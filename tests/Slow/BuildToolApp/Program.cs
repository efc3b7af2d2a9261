// Uses every hosted recipe. All files that it could write are in the folder that the setting "Files" names.
using Coordination.BuildToolApp;
using Microsoft.EntityFrameworkCore;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
string files = builder.Configuration["Files"]!;
if (builder.Configuration.GetValue<bool>("Embedded"))
    builder.Services.AddEmbeddedCoordinationServer(options => options.DataDirectory = Path.Combine(files, "data"));
if (builder.Configuration.GetValue<bool>("Member"))
    builder.Services.AddCoordinationServer(options => (options.DataDirectory, options.Port) = (Path.Combine(files, "data"), 0), startEarly: true);
builder.AddCoordination()
    .AddConfiguration("/config", source =>
    {
        source.FallbackFile = Path.Combine(files, "fallback.json");
        source.LoadImmediately = builder.Configuration.GetValue<bool>("LoadImmediately");
    })
    .AddLiveOptions<Prices>("Prices")
    .AddElectedService<Leader>("/leader")
    .AddScheduledJob("cleanup", TimeSpan.FromSeconds(1), static (_, _) => Task.CompletedTask)
    .AddServiceDiscovery()
    .AddServiceRegistration("shop", static options => (options.Address, options.Port) = ("shop", 80))
    .AddCacheInvalidation("/cache")
    .PersistDataProtectionKeys(applicationName: "shop")
    .AddHealthCheck();
builder.Services.AddDbContext<ShopContext>(options => options.UseSqlite(builder.Configuration.GetConnectionString("Db")));
builder.Services.AddOpenApi();

WebApplication app = builder.Build();
app.MapGet("/prices", static () => 21);
await app.RunAsync();
