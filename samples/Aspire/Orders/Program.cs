using Coordination.Recipes;
using Stock.Contracts;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddTelemetry();
builder.AddCoordinationClient("zk").AddLocks().AddServiceDiscovery().AddServiceRegistration("orders");

// There is no retry handler, so any call that fails during a restart is visible.
builder.Services.AddGrpcClient<Inventory.InventoryClient>(options => options.Address = new("http://_grpc.stock")).AddServiceDiscovery();

WebApplication app = builder.Build();
app.MapGet("/orders/{product}", async (string product, Inventory.InventoryClient inventory, CancellationToken cancellationToken) =>
{
    CountReply stock = await inventory.CountAsync(new() { Product = product }, cancellationToken: cancellationToken);
    return new { Product = product, CanOrder = stock.Available > 0, OrdersProcess = Environment.ProcessId, StockProcess = stock.ProcessId };
});

// Orders for one product run one at a time across all replicas. The trace of an order shows its wait for the lock.
app.MapPost("/orders/{product}", (string product, IDistributedLockProvider locks, Inventory.InventoryClient inventory, CancellationToken aborted) =>
    locks.RunAsync(
        $"products/{product}",
        async cancellationToken =>
        {
            CountReply stock = await inventory.CountAsync(new() { Product = product }, cancellationToken: cancellationToken);
            return new { Product = product, Accepted = stock.Available > 0 };
        },
        aborted));
app.MapHealthChecks("/health");
await app.RunAsync();
