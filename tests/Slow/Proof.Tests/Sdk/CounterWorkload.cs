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
        _results.Enqueue(await client.Client.CreateCounter(Path).AddAsync(1, CancellationToken.None));
        CountStep();
        await Task.Delay(random.Next(60), stop);
    }
}
