using System.Runtime;
using Coordination.Bench.Load;
using Coordination.Bench.Targets;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Bench.Tls;

/// <summary>Callers that repeat one call of the SDK on an ensemble.</summary>
/// <param name="Callers">The number of concurrent callers of each client.</param>
internal sealed record SdkWorkload(string Title, int Clients, int Callers, Func<CoordinationClient, Task> CallAsync)
{
    private const string Key = "/key";
    private const int MaxWarmUps = 20;
    private static readonly byte[] Value = new byte[100];
    private static long _lastName;

    public static async Task GetAsync(CoordinationClient client) => await client.TryGetAsync(Key);

    public static async Task SetAsync(CoordinationClient client) => await client.SetAsync(Key, Value);

    public static Task LockAsync(CoordinationClient client) => CycleAsync(client, "/locks/report");

    public static Task LockNewNameAsync(CoordinationClient client) => CycleAsync(client, $"/locks/orders/{Interlocked.Increment(ref _lastName)}");

    /// <summary>Runs until tiered compilation of the SDK has nearly stopped.</summary>
    public async Task WarmUpAsync(InitEnsemble ensemble)
    {
        TimeSpan step = TimeSpan.FromSeconds(1);
        for (int run = 0; run < MaxWarmUps; run++)
        {
            TimeSpan compiling = JitInfo.GetCompilationTime();
            await RunAsync(ensemble, step);
            if (JitInfo.GetCompilationTime() - compiling < step / 20)
                return;
        }
    }

    /// <summary>Takes one sample. The clients are spread evenly over the members, and a lone client uses a follower.</summary>
    public async Task<Sample> RunAsync(InitEnsemble ensemble, TimeSpan duration)
    {
        ServerProcess leader = ensemble.AwaitLeader();
        ServerProcess[] members = [.. ensemble.Servers.OrderBy(server => server == leader)];
        CoordinationClient[] clients = [.. Enumerable.Range(0, Clients).Select(i => ensemble.Connect(members[i % members.Length]))];
        try
        {
            foreach (CoordinationClient client in clients)
                await client.CreateOrSetAsync(Key, Value);

            var meter = new SampleMeter(ensemble.Target);
            long[] calls = await Task.WhenAll(
                from client in clients
                from caller in Enumerable.Range(0, Callers)
                select Task.Run(() => RepeatAsync(client, meter, duration)));
            return meter.Finish(calls.Sum());
        }
        finally
        {
            // A lone caller continues on its client's I/O thread, which the next sample must not block.
            await Task.Yield();
            foreach (CoordinationClient client in clients)
                await client.DisposeAsync();
        }
    }

    private static async Task CycleAsync(CoordinationClient client, string path) => await (await client.CreateLock(path).AcquireAsync()).DisposeAsync();

    private async Task<long> RepeatAsync(CoordinationClient client, SampleMeter meter, TimeSpan duration)
    {
        long calls = 0;
        for (; meter.Elapsed < duration; calls++)
            await CallAsync(client);
        return calls;
    }
}
