WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddTelemetry();
builder.AddCoordinationClient("zk").AddServiceDiscovery();
builder.Services.AddReverseProxy().LoadFromConfig(builder.Configuration.GetSection("ReverseProxy"));
builder.Services.AddServiceDiscoveryForwarderFactory();

WebApplication app = builder.Build();
app.MapReverseProxy();
app.MapHealthChecks("/health");
await app.RunAsync();
