// An HttpClient calls a service by name and discovers its three instances. One instance stops halfway through, and no request fails.
using System.Reactive.Linq;
using Coordination.Recipes;
using Coordination.Server;

await using EmbeddedServer server = await EmbeddedServer.StartAsync();
WebApplication[] instances = [await StartAsync("red"), await StartAsync("green"), await StartAsync("blue")];

HostApplicationBuilder caller = Host.CreateEmptyApplicationBuilder(new());
caller.Configuration["ConnectionStrings:Coordination"] = server.ConnectionString;
caller.AddCoordination().AddServiceDiscovery();
caller.Services.AddHttpClient("colours", static http => http.BaseAddress = new("https+http://colours")).AddServiceDiscovery();
using IHost host = caller.Build();
HttpClient colours = host.Services.GetRequiredService<IHttpClientFactory>().CreateClient("colours");

for (int call = 1; call <= 12; call++)
{
    // A stopping instance deregisters, and then keeps serving for 3 seconds while its callers notice.
    if (call == 7)
        await instances[0].StopAsync();
    Console.WriteLine($"{call,2}: {await colours.GetStringAsync("/colour")}");
}

foreach (WebApplication instance in instances)
    await instance.DisposeAsync();

async Task<WebApplication> StartAsync(string colour)
{
    WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
    builder.Logging.ClearProviders();
    builder.WebHost.UseUrls("http://127.0.0.1:0");
    builder.Configuration["ConnectionStrings:Coordination"] = server.ConnectionString;

    // The registration detects the port. Outside Development, a loopback address is registered only if you set it explicitly.
    builder.AddCoordination().AddServiceDiscovery()
        .AddServiceRegistration("colours", static options => options.Address = "127.0.0.1");
    WebApplication app = builder.Build();
    app.MapGet("/colour", () => colour);
    await app.StartAsync();
    await app.Services.GetRequiredKeyedService<IServiceRegistration>("colours").Status
        .FirstAsync(static status => status.State == RegistrationState.Registered);
    return app;
}
