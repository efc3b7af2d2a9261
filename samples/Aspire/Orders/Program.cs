using Stock.Contracts;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddCoordinationClient("zk").AddServiceDiscovery().AddServiceRegistration("orders");

// There is no retry handler, so any call that fails during a restart is visible.
builder.Services.AddGrpcClient<Inventory.InventoryClient>(options => options.Address = new("http://_grpc.stock")).AddServiceDiscovery();

WebApplication app = builder.Build();
app.MapGet("/orders/{product}", async (string product, Inventory.InventoryClient inventory, CancellationToken cancellationToken) =>
{
    CountReply stock = await inventory.CountAsync(new() { Product = product }, cancellationToken: cancellationToken);
    return new { Product = product, CanOrder = stock.Available > 0, OrdersProcess = Environment.ProcessId, StockProcess = stock.ProcessId };
});
app.MapHealthChecks("/health");
await app.RunAsync();
