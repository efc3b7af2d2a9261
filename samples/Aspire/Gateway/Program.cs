using Microsoft.Extensions.Diagnostics.HealthChecks;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddTelemetry();
builder.AddCoordinationClient("zk", settings => settings.DisableHealthChecks = true)
    .AddHealthCheck(failureStatus: HealthStatus.Degraded, timeout: TimeSpan.FromSeconds(3))
    .AddServiceDiscovery(options => options.AllowMixedSchemes = false);
builder.Services.AddReverseProxy().LoadFromConfig(builder.Configuration.GetSection("ReverseProxy"));
builder.Services.AddServiceDiscoveryForwarderFactory();

WebApplication app = builder.Build();
app.MapReverseProxy();
app.MapHealthChecks("/health");
await app.RunAsync();
