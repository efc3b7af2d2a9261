// A web application with a lock, a leader, live configuration and service discovery. Shop.Tests runs two instances of it.
using Coordination.Recipes;
using Microsoft.Extensions.Options;
using Shop;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddCoordination()
    .AddConfiguration("/config/shop")
    .AddLiveOptions<Prices>("Prices")
    .AddElectedService<PriceAnnouncer>("/leaders/prices")
    .AddScheduledJob<SalesReport>("sales-report", "* * * * *")
    .AddServiceRegistration("shop")
    .AddServiceDiscovery()
    .AddHealthCheck();
builder.Services.AddHttpClient("shop", static http => http.BaseAddress = new("https+http://shop")).AddServiceDiscovery();

// In development, the sample runs its own server unless one is configured. Instances share locks only if they use the same server.
string? servers = builder.Configuration.GetConnectionString("Coordination") ?? builder.Configuration["Coordination:ConnectionString"];
if (servers is null && builder.Environment.IsDevelopment())
    builder.Services.AddEmbeddedCoordinationServer();

WebApplication app = builder.Build();
app.MapHealthChecks("/health");

// The lock lets only one request at a time pay an order, across all instances. Another request waits up to 3 s, then gets 409.
app.MapPost("/orders/{id:int}/pay", static (int id, IDistributedLockHandle handle) => $"Paid order {id} with fencing token {handle.FencingToken}.")
    .RequireLock("orders/{id}", TimeSpan.FromSeconds(3));

// A new VAT rate reaches every instance. An invalid rate, such as "abc" or 101, leaves the last valid one in use.
app.MapGet("/vat", static (IOptionsMonitor<Prices> prices) => prices.CurrentValue.Vat);
app.MapPut("/vat/{percent}", static async (string percent, IConfigurationWriter settings, CancellationToken ct) =>
{
    await settings.SetAsync("Prices:Vat", percent, cancellationToken: ct);
    return Results.NoContent();
});

// Calls to https+http://shop are distributed round-robin over the registered instances.
app.MapGet("/port", static (HttpContext context) => context.Connection.LocalPort);
app.MapGet("/call", static (IHttpClientFactory clients, CancellationToken ct) => clients.CreateClient("shop").GetStringAsync("/port", ct));

await app.RunAsync();
