using System.CommandLine;
using System.Diagnostics;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Bench.Locks;

/// <summary>Commands that show how the cost of locks grows with the number of waiters and of names.</summary>
internal static class LockGrowthCommands
{
    /// <summary>`lock-waiters`: the memory and time that many waiters for one lock need in one process.</summary>
    public static Command Waiters()
    {
        var counts = new Option<int[]>("--waiters")
        {
            Description = "The numbers of waiters.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = _ => [100, 1000, 10_000],
        };
        var command = new Command("lock-waiters", "Measure what many waiters for one lock allocate in one process.") { counts };
        command.SetAction(async (arguments, _) =>
        {
            using LockSystem system = LockSystem.Sdk(KnownServers.Ours(KnownServers.OurName, []));
            var table = new Table("Waiters for one lock", "Waiters", "MiB allocated", "KiB per waiter", "ms until all have held it");
            await QueueAsync(system, 100);
            foreach (int count in arguments.GetValue(counts)!)
            {
                (long bytes, TimeSpan time) = await QueueAsync(system, count);
                table.Add($"{count:N0}", Table.Number(bytes / 1048576.0), Table.Number(bytes / 1024.0 / count), Table.Number(time.TotalMilliseconds));
            }

            table.Show();
        });
        return command;
    }

    /// <summary>`lock-names`: the number of znodes while 64 callers lock a new name per request.</summary>
    public static Command Names()
    {
        var seconds = new Option<int>("--seconds") { Description = "The length of the run.", DefaultValueFactory = _ => 600 };
        var apache = new Option<bool>("--apache") { Description = "Use Apache ZooKeeper's server." };
        var command = new Command("lock-names", "Count the znodes while every request locks a new name.") { seconds, apache };
        command.SetAction(async (arguments, cancellationToken) =>
        {
            const int Periods = 10;
            using LockSystem system = LockSystem.Sdk(
                arguments.GetValue(apache) ? KnownServers.Apache() : KnownServers.Ours(KnownServers.OurName, []));
            await using var counter = CoordinationClient.Create(system.Server.EndPoint.ToString());
            TimeSpan period = TimeSpan.FromSeconds(arguments.GetValue(seconds)) / Periods;
            Task<LockRun> load = new LockWorkload("", Clients: 1, Callers: 64, NewNames: true).RunAsync(system, period * Periods);
            var table = new Table($"New names on {system.Server.Name}", "Until second", "Fewest znodes", "Most znodes");
            var clock = Stopwatch.StartNew();
            for (int i = 1; i <= Periods; i++)
            {
                List<int> counts = [];
                do
                {
                    await Task.Delay(250, cancellationToken);
                    counts.Add(await counter.CountDescendantsAsync(ZnodePath.Root, cancellationToken));
                }
                while (clock.Elapsed < period * i);
                table.Add($"{(period * i).TotalSeconds:N0}", $"{counts.Min():N0}", $"{counts.Max():N0}");
            }

            table.Show();
            Console.WriteLine($"{Table.Number((await load).PerSecond)} new names per second.");
        });
        return command;
    }

    private static async Task<(long Bytes, TimeSpan Time)> QueueAsync(LockSystem system, int waiters)
    {
        LockClient client = system.Connect();
        await using var counter = CoordinationClient.Create(system.Server.EndPoint.ToString());
        IAsyncDisposable holder = await client.AcquireAsync("queue");
        long allocated = GC.GetTotalAllocatedBytes(precise: true);
        long start = Stopwatch.GetTimestamp();
        Task all = Task.WhenAll(Enumerable.Range(0, waiters).Select(async _ => await (await client.AcquireAsync("queue")).DisposeAsync()));
        while (!all.IsCompleted && await counter.CountDescendantsAsync("/locks/queue") <= waiters)
            await Task.Delay(10);
        await holder.DisposeAsync();
        await all;
        (long, TimeSpan) result = (GC.GetTotalAllocatedBytes(precise: true) - allocated, Stopwatch.GetElapsedTime(start));
        client.Close();
        return result;
    }
}
