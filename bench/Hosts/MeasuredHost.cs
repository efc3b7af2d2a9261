// The application that HostStartCommand builds and measures. It is not compiled into the benchmark program.
using System.Runtime;
using Microsoft.Extensions.Options;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddRazorComponents().AddInteractiveServerComponents();
builder.Services.AddOptions<Prices>().BindConfiguration("Prices");
if (builder.Configuration["File"] is { } file)
    builder.Configuration.AddJsonFile(file, optional: false, reloadOnChange: true);
else
    AddLiveConfiguration(builder);

await using WebApplication app = builder.Build();
app.UseAntiforgery();
app.MapGet("/", static (IOptionsSnapshot<Prices> prices) => prices.Value.Vat);
await app.StartAsync();
Console.WriteLine($"started {app.Services.GetRequiredService<IOptionsMonitor<Prices>>().CurrentValue.Vat}");

// Work that continues in the background counts too.
Thread.Sleep(500);
Console.WriteLine($"used {(long)Environment.CpuUsage.TotalTime.TotalMilliseconds} {JitInfo.GetCompiledMethodCount()}");
await app.StopAsync();

// A separate method keeps the other case from loading the SDK.
static void AddLiveConfiguration(WebApplicationBuilder builder) => builder.AddCoordination().AddConfiguration("/config");

internal sealed class Prices
{
    public int Vat { get; set; }
}
