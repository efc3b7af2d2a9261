// A background service that runs in only one process at a time. Without arguments, the sample starts its own embedded server.
// To see a failover, start a server with "dotnet run --project src/Server", run this sample twice with
// "-- --connect 127.0.0.1:2181", and then stop the leader.
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

HostApplicationBuilder builder = Host.CreateApplicationBuilder();
string? connect = args is ["--connect", var address, ..] ? address : null;
if (connect is null)
    builder.Services.AddEmbeddedCoordinationServer();
else
    builder.Configuration["ConnectionStrings:Coordination"] = connect;
builder.AddCoordination().AddElectedService<Counter>("/samples/counter/leader");
builder.Services.Configure<CoordinationOptions>(static options => options.SessionTimeout = TimeSpan.FromSeconds(6));
using IHost host = builder.Build();
await host.StartAsync();
string server = connect ?? host.Services.GetRequiredService<ICoordinationEndpoint>().ConnectionString;
Console.WriteLine($"To add a process, run this sample again with: -- --connect {server}");
await host.WaitForShutdownAsync();

/// <summary>Increments a counter in a znode. Each write checks the leadership term, so a former leader's writes are rejected.</summary>
internal sealed class Counter(ICoordinationClient client) : ElectedBackgroundService
{
    protected override async Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken)
    {
        Console.WriteLine($"Elected leader with fencing token {term.FencingToken}.");
        ZnodePath count = "/samples/counter/count";
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                int value = await client.TryGetAsync(count, stoppingToken) is { } znode ? BitConverter.ToInt32(znode.Data.Span) : 0;
                byte[] next = BitConverter.GetBytes(value + 1);
                IZnodeTransaction write = client.BeginTransaction().GuardedBy(term);
                write = value == 0 ? write.Create(count, next) : write.Set(count, next);
                TransactionOutcome outcome = await write.TryCommitAsync(stoppingToken);
                Console.WriteLine(outcome.Committed ? $"Counted to {value + 1}." : $"The server rejected the write: {outcome.Error}.");
            }
            catch (CoordinationException e) when (e is OutcomeUnknownException or ConnectionUnavailableException)
            {
                // Leadership survives a short disconnection, but an unhandled exception would end the term.
                Console.WriteLine("The server did not reply, so the write may or may not have been applied. Reading the counter again.");
            }

            await Task.Delay(TimeSpan.FromSeconds(1), stoppingToken);
        }
    }
}
