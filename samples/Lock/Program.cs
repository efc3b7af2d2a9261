// Three workers take turns with one lock to update an account. The table uses fencing tokens to reject a write from a former holder.
// To share the lock between processes, start a server and run each process with "-- --connect <host:port>".
using Coordination.Client;
using Coordination.Recipes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
string? connect = args is ["--connect", var address, ..] ? address : null;
if (connect is null)
    builder.Services.AddEmbeddedCoordinationServer();
else
    builder.Configuration["ConnectionStrings:Coordination"] = connect;
builder.AddCoordination().AddLocks("/samples");
using IHost host = builder.Build();
await host.StartAsync();

AccountTable table = new();
IDistributedLock accountLock = host.Services.GetRequiredService<IDistributedLockProvider>().CreateLock("account");
long[] firstTokens = await Task.WhenAll(WorkAsync("red"), WorkAsync("green"), WorkAsync("blue"));

// Simulate a process that was paused, lost the lock, and resumes without knowing it. Only the table can reject its write.
bool isWritten = table.Update(balance: 0, firstTokens[0]);
Console.WriteLine($"red writes with its old token {firstTokens[0]}: {(isWritten ? "accepted" : "rejected")}. Balance: {table.Balance}");
await host.StopAsync();

async Task<long> WorkAsync(string worker)
{
    long firstToken = 0;
    for (int round = 1; round <= 5; round++)
    {
        await using IDistributedLockHandle handle = await accountLock.AcquireAsync(TimeSpan.FromMinutes(1));
        firstToken = round == 1 ? handle.FencingToken : firstToken;
        LockQueue queue = await accountLock.InspectAsync();
        Console.WriteLine($"{worker,-5} round {round}: acquired the lock with fencing token {handle.FencingToken} "
            + $"({queue.Waiters.Count()} waiting, safe for {handle.SafeFor.TotalSeconds:F1} s)");
        try
        {
            // Pass the fencing token with every read and write, and stop working when the lock is lost.
            using CancellationTokenSource work = handle.CreateLinkedTokenSource();
            int? balance = table.Claim(handle.FencingToken);
            await Task.Delay(100, work.Token);
            if (balance is null || !table.Update(balance.Value + 10, handle.FencingToken))
                Console.WriteLine($"{worker,-5} was rejected: the table has seen a newer fencing token");
        }
        catch (OperationCanceledException)
        {
            Console.WriteLine($"{worker,-5} lost the lock and abandoned round {round}");
        }
    }

    return firstToken;
}
