// Options that reload when a znode changes. Type a number to set the VAT rate in every process that is connected to the same server.
using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

if (args is not ([] or ["--connect", _]))
{
    Console.Error.WriteLine("Usage: LiveConfiguration [--connect <host:port>]");
    return 2;
}

// In Development, the application starts before its root exists.
HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = Environments.Development });
if (args is [_, string address])
    builder.Configuration["ConnectionStrings:Coordination"] = address;
else
    builder.Services.AddEmbeddedCoordinationServer();

// A value that cannot be bound, such as "abc", leaves the last valid options in use.
builder.AddCoordination().AddConfiguration("/config/shop").AddLiveOptions<Prices>("Prices");
using IHost host = builder.Build();
await host.StartAsync();

string connect = host.Services.GetService<ICoordinationEndpoint>()?.ConnectionString ?? args[1];
Console.WriteLine($"Type a VAT rate and press Enter. To add a process, run this sample again with: -- --connect {connect}");
using IDisposable subscription = host.Services.GetRequiredService<IObservable<Prices>>()
    .Subscribe(static prices => Console.WriteLine($"VAT is now {prices.Vat}%"));
ICoordinationClient client = host.Services.GetRequiredService<ICoordinationClient>();
while (await Console.In.ReadLineAsync() is { } line)
{
    try
    {
        await client.CreateOrSetAsync("/config/shop/Prices/Vat", line.Trim());
    }
    catch (CoordinationException e)
    {
        Console.WriteLine($"The change was not confirmed. {e.Message} Enter the rate again.");
    }
}

await host.StopAsync();
return 0;

/// <summary>The options bound to the <c>Prices</c> configuration section.</summary>
internal sealed class Prices
{
    /// <summary>The value-added tax (VAT) rate, in percent.</summary>
    public decimal Vat { get; set; } = 19;
}
