using Coordination.Recipes;
using Stock.Contracts;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddTelemetry();
builder.AddCoordinationClient("zk")
    .AddLocks()
    .AddServiceDiscovery()
    .AddServiceRegistration("orders");

// There is no retry handler, so any call that fails during a restart is visible.
builder.Services.AddGrpcClient<Inventory.InventoryClient>(options => options.Address = new("http://_grpc.stock")).AddServiceDiscovery();

WebApplication app = builder.Build();
app.MapGet("/orders/{product}", async (string product, Inventory.InventoryClient inventory, CancellationToken cancellationToken) =>
{
    CountReply stock = await inventory.CountAsync(new() { Product = product }, cancellationToken: cancellationToken);
    return new { Product = product, CanOrder = stock.Available > 0, OrdersProcess = Environment.ProcessId, StockProcess = stock.ProcessId };
});

// Orders for one product run one at a time across all replicas. The trace of an order shows its wait for the lock.
app.MapPost("/orders/{product}", async (string product, IDistributedLockProvider locks, Inventory.InventoryClient inventory, CancellationToken aborted) =>
{
    try
    {
        CountReply stock = await locks.RunAsync(
            $"products/{product}",
            TimeSpan.FromSeconds(5),
            async cancellationToken => await inventory.CountAsync(new() { Product = product }, cancellationToken: cancellationToken),
            aborted);
        return Results.Ok(new { Product = product, Accepted = stock.Available > 0 });
    }
    catch (LockTimeoutException)
    {
        return Results.Conflict();
    }
});
app.MapHealthChecks("/health");
await app.RunAsync();
