using System.Diagnostics;
using System.Runtime;

namespace Coordination.Bench.Locks;

/// <summary>The result of one run.</summary>
/// <param name="PerSecond">Completed cycles of acquiring and releasing, per second.</param>
/// <param name="LongestWait">The longest time that one caller waited for the lock.</param>
internal readonly record struct LockRun(double PerSecond, TimeSpan LongestWait);

/// <summary>Callers that acquire and release locks in a loop.</summary>
/// <param name="Title">The name in the results.</param>
/// <param name="Clients">The number of clients, each with its own connection.</param>
/// <param name="Callers">The number of concurrent callers of each client.</param>
/// <param name="NewNames">Whether every cycle uses a new lock name. Otherwise all callers share one lock.</param>
internal sealed record LockWorkload(string Title, int Clients, int Callers, bool NewNames)
{
    private const int MaxWarmUps = 20;

    private static long _lastName;

    /// <summary>Runs until tiered compilation of the client library has nearly stopped, which takes several seconds on two cores.</summary>
    public async Task WarmUpAsync(LockSystem system)
    {
        TimeSpan step = TimeSpan.FromSeconds(1);
        for (int run = 0, quietRuns = 0; run < MaxWarmUps && quietRuns < 2; run++)
        {
            TimeSpan compiling = JitInfo.GetCompilationTime();
            await RunAsync(system, step);
            quietRuns = JitInfo.GetCompilationTime() - compiling < step / 20 ? quietRuns + 1 : 0;
        }
    }

    public async Task<LockRun> RunAsync(LockSystem system, TimeSpan duration)
    {
        LockClient[] clients = [.. Enumerable.Range(0, Clients).Select(_ => system.Connect())];
        try
        {
            // The first cycle opens the connection, so it is not measured.
            foreach (LockClient client in clients)
                await (await client.AcquireAsync(NextName())).DisposeAsync();

            long start = Stopwatch.GetTimestamp();
            (long Cycles, TimeSpan LongestWait)[] callers = await Task.WhenAll(
                from client in clients
                from caller in Enumerable.Range(0, Callers)
                select Task.Run(() => CallAsync(client, start, duration)));
            return new LockRun(callers.Sum(static caller => caller.Cycles) / duration.TotalSeconds, callers.Max(static caller => caller.LongestWait));
        }
        finally
        {
            foreach (LockClient client in clients)
                client.Close();
        }
    }

    private async Task<(long Cycles, TimeSpan LongestWait)> CallAsync(LockClient client, long start, TimeSpan duration)
    {
        TimeSpan longest = TimeSpan.Zero;
        for (long cycles = 0; ; cycles++)
        {
            long asked = Stopwatch.GetTimestamp();
            await using (await client.AcquireAsync(NextName()))
                longest = TimeSpan.FromTicks(Math.Max(longest.Ticks, Stopwatch.GetElapsedTime(asked).Ticks));
            if (Stopwatch.GetElapsedTime(start) > duration)
                return (cycles, longest);
        }
    }

    private string NextName() => NewNames ? $"orders/{Interlocked.Increment(ref _lastName)}" : "report";
}
