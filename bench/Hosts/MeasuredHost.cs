// The application that HostStartCommand builds and measures, once for each symbol. It is not compiled into the benchmark program.
using System.Runtime;
#if REDIS
using Medallion.Threading.Redis;
using StackExchange.Redis;
#elif LOCK || FULL
using Coordination.Recipes;
#endif

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
#if REDIS
builder.Services.AddSingleton<IConnectionMultiplexer>(_ => ConnectionMultiplexer.Connect(builder.Configuration["Redis"]));
#elif LOCK
builder.AddCoordination();
#elif FULL
builder.AddCoordination()
    .AddConfiguration("/config")
    .AddServiceDiscovery()
    .AddServiceRegistration("orders", options => (options.Address, options.DrainDelay) = ("127.0.0.1", TimeSpan.Zero))
    .AddElectedService<Leader>("/leaders/invoices")
    .AddHealthCheck();
#endif

await using WebApplication app = builder.Build();
#if REDIS
app.MapGet("/orders/{id}", async (int id, IConnectionMultiplexer redis) =>
{
    await using var handle = await new RedisDistributedLock($"orders/{id}", redis.GetDatabase()).AcquireAsync(TimeSpan.FromSeconds(5));
    return "paid";
});
#elif LOCK
app.MapGet("/orders/{id}", (int id) => "paid").RequireLock("orders/{id}", TimeSpan.FromSeconds(5));
#elif FULL
app.MapHealthChecks("/health");
app.MapGet("/orders/{id}", (int id) => app.Configuration["Answer"]).RequireLock("orders/{id}", TimeSpan.FromSeconds(5));
#else
app.MapGet("/orders/{id}", (int id) => "paid");
#endif

await app.StartAsync();
Console.WriteLine($"started {app.Urls.First()}");

// The benchmark closes standard input when it has its answer.
Console.OpenStandardInput().ReadByte();
Console.WriteLine($"used {(long)Environment.CpuUsage.TotalTime.TotalMilliseconds} {JitInfo.GetCompiledMethodCount()}");
await app.StopAsync();

#if FULL
internal sealed class Leader : ElectedBackgroundService
{
    protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => Task.Delay(Timeout.Infinite, stoppingToken);
}
#endif
