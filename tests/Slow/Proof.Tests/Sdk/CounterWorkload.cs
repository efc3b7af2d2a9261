using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Proof.Tests.Sdk;

/// <summary>Increments a counter. Each addition counts once if it was applied, and at most once if its outcome is unknown.</summary>
internal sealed class CounterWorkload() : Workload("counter")
{
    private const string Path = "/counter";

    private readonly ConcurrentQueue<CounterResult> _results = new();

    public override async Task<IEnumerable<string>> CheckAsync(ICoordinationClient client)
    {
        await client.SyncAsync(Path);
        long value = await client.CreateCounter(Path).GetAsync();
        long[] applied = [.. _results.Where(static result => result.IsApplied).Select(static result => result.After)];
        return value < applied.Length || value > _results.Count
            ? [$"the value is {value} after {_results.Count} additions, of which {applied.Length} were acknowledged"]
            : Repeats(applied, "returned");
    }

    protected override async Task StepAsync(ProxiedClient client, Random random, CancellationToken stop)
    {
        // The second and third additions share a write.
        IDistributedCounter counter = client.Client.CreateCounter(Path);
        await Task.WhenAll(Enumerable.Range(0, 3).Select(async _ => _results.Enqueue(await counter.AddAsync(1, CancellationToken.None))));
        CountStep();
        await Task.Delay(random.Next(60), stop);
    }
}
