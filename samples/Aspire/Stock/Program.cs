using Stock;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddTelemetry();

// The registration includes both endpoints of appsettings.json: the main HTTP port, and the HTTP/2 port named "grpc".
builder.AddCoordinationClient("zk")
    .AddServiceDiscovery()
    .AddServiceRegistration("stock");
builder.Services.AddGrpc();

WebApplication app = builder.Build();
app.MapGet("/stock/{product}", (string product) =>
    new { Product = product, Available = InventoryService.CountOf(product), StockProcess = Environment.ProcessId });
app.MapGrpcService<InventoryService>();
app.MapHealthChecks("/health");
await app.RunAsync();
